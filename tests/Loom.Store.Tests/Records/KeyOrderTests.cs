using Loom.Store.Model;
using Loom.Store.Records;
using Loom.Testing;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Records;

/// <summary>Goal: a write waits for each earlier write of its keys, and for no other.</summary>
internal sealed class KeyOrderTests
{
    [TestCase(true)]
    [TestCase(false)]
    public async Task A_range_and_a_key_in_it_keep_their_order(bool isRangeFirst)
    {
        (KeyRange range, KeyRange key) = (KeyRange.Prefix("a/"), KeyRange.Single("a/1"));
        KeyOrder order = new();
        KeyOrder.Turn first = order.Join([isRangeFirst ? range : key]);
        using KeyOrder.Turn second = order.Join([isRangeFirst ? key : range]);
        using KeyOrder.Turn other = order.Join([KeyRange.Single("b")]);

        Assert.That((second.Earlier.IsCompleted, other.Earlier.IsCompleted), Is.EqualTo((false, true)));
        first.Dispose();
        await second.Earlier.WaitAsync(Wait.Timeout);
    }

    [Test]
    public async Task A_write_that_is_given_up_lets_no_later_one_pass_an_earlier_one()
    {
        KeyOrder order = new();
        KeyOrder.Turn first = order.Join([KeyRange.Single("a")]);
        order.Join([KeyRange.Single("a")]).Dispose();
        using KeyOrder.Turn third = order.Join([KeyRange.Single("a")]);

        Assert.That(third.Earlier.IsCompleted, Is.False);
        first.Dispose();
        await third.Earlier.WaitAsync(Wait.Timeout);
    }

    [Test]
    public void A_write_that_is_sent_again_holds_later_writes_unless_one_has_passed()
    {
        KeyOrder order = new();
        using KeyOrder.Turn first = order.Join([KeyRange.Single("a")]);
        first.Pass();
        Assert.That(first.TryHold(), Is.True);
        KeyOrder.Turn second = order.Join([KeyRange.Single("a")]);
        Assert.That(second.Earlier.IsCompleted, Is.False);

        first.Pass();
        Assert.That(second.Earlier.IsCompleted, Is.True);
        second.Dispose();

        Assert.That(first.TryHold(), Is.False);
    }

    [Test]
    public void A_write_of_several_keys_counts_for_each_by_itself()
    {
        (KeyRange busy, KeyRange quiet) = (KeyRange.Single("a"), KeyRange.Single("b"));
        KeyOrder order = new();
        KeyOrder.Turn[] turns = [order.Join([busy]), order.Join([busy]), order.Join([busy, quiet])];

        Assert.That((order.CountOf(busy), order.CountOf(quiet)), Is.EqualTo((3, 1)));
        turns[0].Dispose();
        Assert.That((order.CountOf(busy), order.CountOf(quiet)), Is.EqualTo((2, 1)));
    }

    [Test]
    public void A_key_with_too_many_writes_refuses_the_next_until_one_has_ended()
    {
        WriteOrder order = new();
        KeyOrder.Turn[] turns = [.. Enumerable.Range(0, KeyedLock.MaxCallers).Select(_ => order.Join("a"))];

        Assert.That(
            () => order.Join("a"),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.Overloaded)
        );
        Assert.That(() => order.Join("b"), Throws.Nothing);
        turns[0].Dispose();
        Assert.That(() => order.Join("a"), Throws.Nothing);
    }

    [Test]
    public async Task An_update_waits_for_an_earlier_write_no_longer_than_its_timeout()
    {
        await using LoomTestStore test = new();
        ILoomStore store = test.Store;
        using KeyOrder.Turn earlier = WriteOrder.Of(store).Join("a");
        CommitLoop update = Writer.Of(store).Loop with { Key = "a", Timeout = TimeSpan.FromMilliseconds(1) };

        Assert.That(
            async () =>
                await update
                    .RunAsync(
                        (LoomTransaction t) =>
                        {
                            t.Put("a", 1);
                        },
                        default
                    )
                    .AsTask()
                    .WaitAsync(Wait.Timeout),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.Overloaded)
        );
        Assert.That(await store.GetAsync("a"), Is.Null);
    }
}
