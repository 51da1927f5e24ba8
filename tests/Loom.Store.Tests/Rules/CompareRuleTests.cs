using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.Rules;
using Loom.Testing.Storage;
using NUnit.Framework;

namespace Loom.Store.Tests.Rules;

/// <summary>What the conditions of a transaction read while all writes of the cluster wait for them.</summary>
internal sealed class CompareRuleTests
{
    private const int Keys = 1000;
    private static readonly KeyRange Big = KeyRange.Prefix("big/");
    private static readonly Operation[] Put = [new PutOperation("a"u8.ToArray(), "1"u8.ToArray())];

    [Test]
    public void Versions_and_revisions_of_a_range_cost_no_record()
    {
        using LoomStateMachine machine = Open(out MemoryRecordStore records);
        foreach (
            (CompareTarget target, long number, bool holds) in (ReadOnlySpan<(CompareTarget, long, bool)>)
                [
                    (CompareTarget.Version, 0, true),
                    (CompareTarget.Create, 1, true),
                    (CompareTarget.Mod, 1, true),
                    (CompareTarget.Version, 1, false),
                    (CompareTarget.Create, 500, false),
                    (CompareTarget.Mod, 500, false),
                ]
        )
        {
            Compare condition = new(Big, target, CompareOperator.Greater, number, default);
            Assert.That(Transact(machine, Enumerable.Repeat(condition, 10)), Is.EqualTo(holds), $"{target} > {number}");
        }

        Assert.That(records.Reads, Is.Zero);

        // Readers of a published state: also of keys that were written again since.
        ReadView view = machine.Current.View;
        Transact(machine, [], [.. Enumerable.Range(0, 100).Select(i => new PutOperation(Key(i), default))]);
        Assert.That(
            CompareRule.Holds(new Compare(Big, CompareTarget.Version, CompareOperator.Equal, 1, default), view),
            Is.True
        );
        Assert.That(
            CompareRule.Holds(
                new Compare(Big, CompareTarget.Version, CompareOperator.Equal, 1, default),
                machine.Current.View
            ),
            Is.False
        );
        Assert.That(records.Reads, Is.Zero);
    }

    [Test]
    public void Values_are_read_in_pages_until_one_fails()
    {
        using LoomStateMachine machine = Open(out MemoryRecordStore records);
        Assert.That(
            Transact(machine, [new Compare(Big, CompareTarget.Value, CompareOperator.Equal, 0, "no"u8.ToArray())]),
            Is.False
        );
        Assert.That(records.Reads, Is.InRange(1, 256), "one page");
        long before = records.Reads;
        Assert.That(
            Transact(machine, [new Compare(Big, CompareTarget.Value, CompareOperator.Equal, 0, "value"u8.ToArray())]),
            Is.True
        );
        Assert.That(records.Reads - before, Is.EqualTo(Keys), "each once");
    }

    // Kubernetes and lock recipes ask for leases; a range of 100 MiB was refused for it.
    [Test]
    public void Leases_of_a_range_cost_no_record_in_apply()
    {
        using LoomStateMachine machine = Open(out MemoryRecordStore records);
        Assert.That(HaveLease(0), Is.True);
        Apply(machine, new LeaseGrantCommand(7, 600));
        Transact(
            machine,
            [],
            [.. Enumerable.Range(0, Keys).Select(i => new PutOperation(Key(i), default) { Lease = new LeaseId(7) })]
        );
        Assert.That((HaveLease(7), HaveLease(0)), Is.EqualTo((true, false)));
        Transact(machine, [], [new PutOperation(Key(500), default)]);
        Assert.That(HaveLease(7), Is.False, "one has none now");
        Transact(machine, [], [new DeleteOperation(KeyRange.Single(Key(500)))]);
        Assert.That(HaveLease(7), Is.True);
        Assert.That(records.Reads, Is.Zero);

        // A published state has no table of leases: its readers hold no writes up, and read the records.
        Assert.That(
            CompareRule.Holds(
                new Compare(Big, CompareTarget.Lease, CompareOperator.Equal, 7, default),
                machine.Current.View
            ),
            Is.True
        );
        Assert.That(records.Reads, Is.EqualTo(Keys - 1));

        bool HaveLease(long lease) =>
            Transact(machine, [new Compare(Big, CompareTarget.Lease, CompareOperator.Equal, lease, default)]);
    }

    private static byte[] Key(int i) => System.Text.Encoding.UTF8.GetBytes($"big/{i:D4}");

    private static LoomStateMachine Open(out MemoryRecordStore records)
    {
        records = new();
        LoomStateMachine machine = new(new KeyIndex(), records);
        machine.Open(default);
        for (int i = 0; i < Keys; i++)
        {
            Apply(machine, new PutCommand(new PutOperation(Key(i), "value"u8.ToArray())));
        }

        return machine;
    }

    private static bool Transact(
        LoomStateMachine machine,
        IEnumerable<Compare> conditions,
        Operation[]? operations = null
    ) =>
        Apply(machine, new TransactionCommand(new Transaction([.. conditions], operations ?? Put, []))).Outcome.Branch
        == 1;

    private static ApplyResult Apply(LoomStateMachine machine, Command command) =>
        ModelTests.Apply(machine, [command], (int)machine.Revision, wantsResult: false)[0];
}
