using System.Text;
using Loom.Raft.Model;
using Loom.Store.Commands;
using Loom.Store.Reads;
using NUnit.Framework;

namespace Loom.Store.Tests.Reads;

/// <summary>G7: which of the entries under way a read by a lease waits for. They have the indexes 11, 12 and so on.</summary>
[TestFixture]
public sealed class ReadScopeTests
{
    private const long Applied = 10;

    private static readonly ReadScope KeyB = new(KeyRange.Single("b"));

    [Test]
    public void A_read_waits_for_the_newest_write_to_its_keys_and_for_no_other()
    {
        ReadLease lease = LeaseWith(Put("b"), Put("c/1"), Put("b"), Put("ba"), Put("a"));
        Assert.That(KeyB.IndexBy(lease), Is.EqualTo(13));
        Assert.That(new ReadScope(KeyRange.Prefix("c/")).IndexBy(lease), Is.EqualTo(12));
        Assert.That(new ReadScope(KeyRange.From("b0")).IndexBy(lease), Is.EqualTo(14));
        Assert.That(new ReadScope(KeyRange.Prefix("d")).IndexBy(lease), Is.Zero);
        Assert.That(new ReadScope(KeyRange.All).IndexBy(lease), Is.EqualTo(15));
    }

    [TestCase("a", "b", false)]
    [TestCase("a", "b\0", true)]
    [TestCase("b", "c", true)]
    [TestCase("b\0", "c", false)]
    [TestCase("a", "\0", true)]
    [TestCase("c", "\0", false)]
    [TestCase("\0", "\0", true)]
    public void A_delete_of_a_range_affects_the_keys_in_it(string start, string end, bool affects)
    {
        DeleteCommand delete = new(new DeleteOperation(new KeyRange(Bytes(start), Bytes(end))));
        Assert.That(KeyB.IndexBy(LeaseWith(delete)), Is.EqualTo(affects ? 11 : 0));
    }

    [Test]
    public void A_transaction_writes_the_keys_of_both_branches_at_any_depth_and_not_those_that_it_reads()
    {
        Transaction inner = new([], [], [Put("b").Put]);
        Assert.That(KeyB.IndexBy(LeaseWith(Transact(new NestedOperation(inner)))), Is.EqualTo(11));
        Assert.That(KeyB.IndexBy(LeaseWith(Transact(Get("b"), Put("a").Put))), Is.Zero);
    }

    [Test]
    public void A_transaction_of_very_many_keys_counts_as_a_write_of_all()
    {
        Operation[] puts = [.. Enumerable.Range(0, 65).Select(i => Put($"a{i}").Put)];
        Assert.That(KeyB.IndexBy(LeaseWith(Transact(puts[..64]))), Is.Zero);
        Assert.That(KeyB.IndexBy(LeaseWith(Transact(puts))), Is.EqualTo(11));
    }

    [Test]
    public void A_read_that_is_too_costly_to_compare_waits_for_all_that_it_has_not_checked()
    {
        ReadScope many = new([.. Enumerable.Range(0, 10_000).Select(i => KeyRange.Single($"k{i}"))]);
        Assert.That(many.IndexBy(LeaseWith(Put("a"))), Is.Zero);
        Assert.That(many.IndexBy(LeaseWith(Put("a"), Put("a"), Put("a"))), Is.EqualTo(12));

        ReadScope deep = new([.. Enumerable.Repeat(KeyRange.Prefix("k" + new string('/', 10_000)), 60)]);
        DeleteCommand delete = new(new DeleteOperation(KeyRange.Prefix("a")));
        Assert.That(deep.IndexBy(LeaseWith(delete)), Is.EqualTo(11));
    }

    [Test]
    public void A_command_whose_keys_are_not_known_affects_each_read()
    {
        Command[] commands =
        [
            new LeaseRevokeCommand(1),
            new LeaseExpireCommand(1, [1]),
            new CompactCommand(5),
            new UserDeleteCommand("ann"),
            new AuthSwitchCommand(true),
        ];
        Assert.That(commands.Select(command => KeyB.IndexBy(LeaseWith(command))), Is.All.EqualTo(11));
        Assert.That(KeyB.IndexBy(LeaseWith([new byte[] { 1, 2, 3 }])), Is.EqualTo(11));
    }

    [Test]
    public void Grants_renewals_and_marks_of_time_affect_only_a_read_of_the_whole_state()
    {
        ReadLease lease = LeaseWith(
            new LeaseGrantCommand(1, 5),
            new LeaseRenewCommand([1]),
            new LeaseExpireCommand(1, [])
        );
        Assert.That(new ReadScope(KeyRange.All).IndexBy(lease), Is.Zero);
        Assert.That(default(ReadScope).IndexBy(lease), Is.EqualTo(13));
    }

    [Test]
    public void A_read_of_the_members_waits_for_an_entry_that_is_no_command()
    {
        ReadLease lease = new(1, long.MaxValue, 11, Applied, new PendingEntry(11, isCommand: false, default, null));
        Assert.That((default(ReadScope).IndexBy(lease), KeyB.IndexBy(lease)), Is.EqualTo((11L, 0L)));
    }

    [Test]
    public void A_read_waits_for_each_write_of_a_shared_entry([Range(0, 2)] int place)
    {
        PendingEntry? newest = null;
        for (int part = 0; part < 3; part++)
        {
            newest = new PendingEntry(
                11,
                isCommand: true,
                CommandWriter.Encode(Put(part == place ? "b" : "a")),
                newest
            );
        }

        ReadLease lease = new(1, long.MaxValue, 11, Applied, newest);
        Assert.That((KeyB.IndexBy(lease), new ReadScope(KeyRange.Single("c")).IndexBy(lease)), Is.EqualTo((11L, 0L)));
    }

    [Test]
    public void A_read_of_a_revision_that_is_not_applied_waits_for_each_write()
    {
        ReadLease lease = LeaseWith(Put("a"));
        RangeQuery query = new(KeyRange.Single("b")) { Revision = new Revision(8) };
        Assert.That(ReadScope.Of(query, applied: 8).IndexBy(lease), Is.Zero);
        Assert.That(ReadScope.Of(query, applied: 7).IndexBy(lease), Is.EqualTo(11));
    }

    [Test]
    public void A_transaction_that_only_reads_waits_for_its_conditions_and_both_branches()
    {
        Compare exists = new(KeyRange.Single("a"), CompareTarget.Version, CompareOperator.Greater);
        Transaction query = new([exists], [Get("b")], [new NestedOperation(new Transaction([], [Get("c")], []))]);
        ReadScope scope = ReadScope.Of(query, applied: 1);
        Assert.That("abcd".Select(key => scope.IndexBy(LeaseWith(Put($"{key}")))), Is.EqualTo([11L, 11, 11, 0]));
        Assert.That(ReadScope.Of(new Transaction([], [], []), 1).IndexBy(LeaseWith(Put("d"))), Is.EqualTo(11));
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static PutCommand Put(string key) => new(new PutOperation(Bytes(key), Bytes("value")));

    private static RangeOperation Get(string key) => new(new RangeQuery(KeyRange.Single(key)));

    private static TransactionCommand Transact(params Operation[] operations) =>
        new(new Transaction([], operations, []));

    private static ReadLease LeaseWith(params Command[] commands) =>
        LeaseWith([.. commands.Select(CommandWriter.Encode)]);

    private static ReadLease LeaseWith(byte[][] payloads)
    {
        PendingEntry? newest = null;
        foreach (byte[] payload in payloads)
        {
            newest = new PendingEntry((newest?.Index ?? Applied) + 1, isCommand: true, payload, newest);
        }

        return new ReadLease(1, long.MaxValue, newest!.Index, Applied, newest);
    }
}
