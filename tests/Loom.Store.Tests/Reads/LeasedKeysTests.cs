using System.Text;
using Loom.Core.Tests.Records;
using Loom.Store.Commands;
using Loom.Store.Reads;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Reads;

/// <summary>G9: which reads lie inside the leased prefixes, and which commands must reach the holders.</summary>
[TestFixture]
internal sealed class LeasedKeysTests
{
    private static readonly LeasedKeys Leased = new("b/,d/");

    private static IEnumerable<TestCaseData> Ranges =>
        [
            new(KeyRange.Single("b/1"), true, true),
            new(KeyRange.Single("b/"), true, true),
            new(KeyRange.Prefix("d/"), true, true),
            new(new KeyRange("b/1", "b/5"), true, true),
            new(KeyRange.Single("b"), false, false),
            new(KeyRange.Single("b0"), false, false),
            new(new KeyRange("a", "b/"), false, false),
            new(new KeyRange("b0", "d/"), false, false),
            new(KeyRange.From("d0"), false, false),
            new(KeyRange.Prefix("b"), false, true),
            new(new KeyRange("b/1", "b0!"), false, true),
            new(new KeyRange("b/1", "d/5"), false, true),
            new(KeyRange.From("d/1"), false, true),
            new(KeyRange.All, false, true),
        ];

    [TestCaseSource(nameof(Ranges))]
    public void A_read_must_lie_inside_a_prefix_and_a_delete_need_only_touch_one(
        KeyRange range,
        bool isInside,
        bool touches
    )
    {
        Assert.That(new ReadScope(range).IsWithin(Leased), Is.EqualTo(isInside));
        Assert.That(IsAwaited(new DeleteCommand(new DeleteOperation(range))), Is.EqualTo(touches));
    }

    [Test]
    public void A_read_of_several_ranges_is_inside_only_if_each_of_them_is()
    {
        Assert.That(new ReadScope([KeyRange.Single("b/1"), KeyRange.Prefix("d/")]).IsWithin(Leased));
        Assert.That(new ReadScope([KeyRange.Single("b/1"), KeyRange.Single("c")]).IsWithin(Leased), Is.False);
    }

    [Test]
    public void A_barrier_and_a_read_of_a_revision_that_is_not_applied_are_outside()
    {
        RangeQuery query = new(KeyRange.Single("b/1")) { Revision = new Revision(8) };
        Assert.That(ReadScope.Of(query, applied: 8).IsWithin(Leased));
        Assert.That(ReadScope.Of(query, applied: 7).IsWithin(Leased), Is.False);
        Assert.That(default(ReadScope).IsWithin(Leased), Is.False);
    }

    [Test]
    public void A_transaction_is_awaited_for_a_write_in_any_branch_and_not_for_a_read_or_for_its_size()
    {
        Operation[] many = [.. Enumerable.Range(0, 500).Select(number => Put($"c/{number}"))];
        RangeOperation read = new(new RangeQuery(KeyRange.Single("b/1")));
        NestedOperation nested = new(new Transaction([], [], [Put("d/1")]));
        Assert.That(IsAwaited(new TransactionCommand(new Transaction([], [.. many, read], []))), Is.False);
        Assert.That(IsAwaited(new TransactionCommand(new Transaction([], many, [.. many, nested]))));
    }

    [Test]
    public void A_command_that_may_change_any_read_is_awaited()
    {
        Command[] commands = [new LeaseRevokeCommand(1), new LeaseExpireCommand(2, [1]), new CompactCommand(5)];
        Assert.That(commands.Select(IsAwaited), Is.All.True);
        Assert.That(Leased.MayBeChangedBy(new byte[] { 1, 2, 3 }));
        Assert.That(IsAwaited(new LeaseRenewCommand([1])), Is.False);
    }

    /// <summary>The leader sees only the keys that a command names. This fails if apply learns to derive a key elsewhere.</summary>
    [Test]
    public async Task Apply_derives_keys_only_inside_the_prefix_of_the_map_that_a_command_writes()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out _);
        People people = await People.FillAsync(store);
        await people.Map.DropIndexAsync("age");
        await people.ByAge.RebuildAsync();
        await people.Map.PutAsync(60, new User("u60", 2, ""));

        RangeResult all = await store.RangeAsync(KeyRange.All);
        string[] keys = [.. all.KeyValues.Select(pair => Encoding.UTF8.GetString(pair.Key.Span))];
        Assert.That(keys, Has.Some.StartsWith("people/~fill/"));
        Assert.That(keys.Where(key => key != "n"), Is.All.StartsWith("people/"));
    }

    private static PutOperation Put(string key) => new(Encoding.UTF8.GetBytes(key), default);

    private static bool IsAwaited(Command command) => Leased.MayBeChangedBy(CommandWriter.Encode(command));
}
