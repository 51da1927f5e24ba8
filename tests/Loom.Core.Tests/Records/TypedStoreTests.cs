using System.Text;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>String keys and typed values on the store.</summary>
[OnEachStore]
internal sealed class TypedStoreTests
{
    [Test]
    public async Task A_value_is_plain_JSON_with_and_without_reflection()
    {
        ILoomStore store = SuiteStore.Open();
        Item item = new("äpfel", 3);
        string longKey = new('k', 2000);
        Revision at = await store.PutAsync("a", new Item("apple", 3));
        await store.PutAsync(longKey, item);
        await store.PutAsync("bytes", new byte[] { 0xFF, 0 });
        await store.PutAsync("tuple", (1, "x"));

        Assert.That(
            Encoding.UTF8.GetString(store.Local().Get("a"u8.ToArray())!.Value.Span),
            Is.EqualTo("""{"Name":"apple","Count":3}""")
        );
        Assert.That(
            store.Local().GetRecord<Item>("a"),
            Is.EqualTo(new LoomRecord<string, Item>("a", new("apple", 3), at))
        );
        Assert.That(store.Local().Get<Item>(longKey), Is.EqualTo(item));
        Assert.That(await store.GetAsync<Item>(longKey, ReadConsistency.Linearizable), Is.EqualTo(item));
        Assert.That(store.Local().Get("bytes"u8.ToArray())!.Value.ToArray(), Is.EqualTo(new byte[] { 0xFF, 0 }));
        Assert.That(store.Local().Get<(int, string)>("tuple"), Is.EqualTo((1, "x")));
        Assert.That((await store.DeleteAsync("a"), await store.DeleteAsync("a")), Is.EqualTo((true, false)));
        Assert.That(
            new object?[]
            {
                store.Local().Get<Item>("a"),
                store.Local().Get<int?>("a"),
                store.Local().GetRecord<int>("a"),
            },
            Is.All.Null
        );
    }

    [Test]
    public async Task Bad_input_is_refused_and_changes_nothing()
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync("text", "hello");
        Revision last = await store.PutAsync("most", long.MaxValue);

        Assert.That(
            () => store.Local().Get<Item>("text"),
            Refused(LoomErrorCode.UnreadableRecord).And.Message.Contains("'text'")
        );
        Assert.That(async () => await store.IncrementAsync("text", 1), Refused(LoomErrorCode.UnreadableRecord));
        Assert.That(async () => await store.IncrementAsync("most", 1), Throws.TypeOf<OverflowException>());
        Assert.That(async () => await store.PutAsync("a", (Item?)null), Throws.ArgumentNullException);
        Assert.That(async () => await store.PutAsync("\ud800", 1), Throws.InstanceOf<ArgumentException>());
        Assert.That(async () => await store.PutAsync("a", 1, TimeSpan.Zero), Throws.InstanceOf<ArgumentException>());
        Assert.That(
            async () => await store.PutAsync("a", 1, TimeSpan.MaxValue / 2),
            Refused(LoomErrorCode.LeaseTooLong)
        );
        Assert.That(store.Local().Status.Revision, Is.EqualTo(last));
    }

    [Test]
    public async Task A_record_of_another_type_is_not_overwritten_and_a_new_parameter_with_a_default_reads_old_records()
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync("note", new { Text = "hi" });
        Assert.That(
            async () => await store.UpdateAsync<Item>("note", old => old),
            Refused(LoomErrorCode.UnreadableRecord)
        );
        Assert.That(store.Local().Get<Note>("note"), Is.EqualTo(new Note("hi")));
    }

    private sealed record Note(string Text, int Stars = 3);

    [Test]
    public async Task Ids_are_unique_between_processes_and_cost_one_write_for_each_block()
    {
        ILoomStore store = SuiteStore.Open();
        ILoomStore[] processes = [store, OtherProcess.Of(store)];

        long[] ids = await Task.WhenAll(
            Enumerable.Range(0, 1000).Select(i => Task.Run(async () => await processes[i % 2].NextIdAsync("ids")))
        );

        Assert.That(ids.Order(), Is.EqualTo(Enumerable.Range(1, 1000)));
        Assert.That(store.Local().Get("loom/ids/ids"u8.ToArray())!.Version, Is.EqualTo(10));
        Assert.That(await store.NextIdAsync("ids", blockSize: 1), Is.EqualTo(1001));
        Assert.That(await processes[1].NextIdAsync("ids", blockSize: 1), Is.EqualTo(1002));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_block_whose_answer_was_lost_is_never_given_out()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        node.LostResponse = () => Unknown;
        Assert.That(async () => await store.NextIdAsync("ids"), Throws.TypeOf<OutcomeUnknownException>());
        node.LostResponse = null;
        Assert.That(await store.NextIdAsync("ids"), Is.EqualTo(101));
    }

    [Test]
    public async Task Every_write_under_a_fence_works_until_the_lock_is_lost_and_then_changes_nothing()
    {
        ILoomStore store = SuiteStore.Open();
        FencedStore fence = new(store, new FencingToken(0, await store.PutAsync("lock", 1), "lock"u8.ToArray()));
        LoomMap<int, User> indexed = new(store, "indexed");
        indexed.AddIndex("age", user => user.Age);
        LoomMap<int, User> plain = new(store, "plain");
        Func<Task>[] writes =
        [
            async () => await fence.PutAsync("a", 1),
            async () => await fence.PutAsync("b", 1, TimeSpan.FromDays(1)),
            async () => await fence.UpdateAsync<int>("a", old => old + 1),
            async () => await fence.IncrementAsync("a", 1),
            async () => await fence.DeleteAsync("b"),
            async () => await fence.CommitAsync(t => t.Put(indexed, 1, new User("a", 1))),
            async () => await indexed.WithFence(fence).PutAsync(2, new User("b", 2, new string('x', 1000))),
            async () => await indexed.WithFence(fence).UpdateAsync(1, _ => new User("a", 3)),
            async () => await indexed.WithFence(fence).DeleteAsync(2),
            async () => await plain.WithFence(fence).PutAsync(1, new User("a", 1)),
            async () => await plain.WithFence(fence).DeleteAsync(1),
        ];
        foreach (Func<Task> write in writes)
        {
            Revision before = store.Local().Status.Revision;
            await write();
            Assert.That(store.Local().Status.Revision, Is.GreaterThan(before));
        }

        Assert.That(await indexed.Where(user => user.Age == 3).KeysByIndexAsync("age"), Is.EqualTo(new[] { 1 }));
        await store.DeleteAsync("lock");
        Revision last = store.Local().Status.Revision;
        foreach (Func<Task> write in writes)
        {
            Assert.That(async () => await write(), Throws.TypeOf<FenceLostException>());
        }

        Assert.That(store.Local().Status.Revision, Is.EqualTo(last));
    }
}
