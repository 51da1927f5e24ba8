using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Testing.Storage;
using NUnit.Framework;

namespace Loom.Store.Tests.Apply;

/// <summary>
/// Goal: whatever an entry changes is in the hash that members compare (S5), or a member that changed it otherwise is
/// not found out. Method: two machines do two different things of one kind that answer alike.
/// </summary>
internal sealed class BatchHashTests
{
    private static readonly (string What, Command One, Command Other)[] Pairs =
    [
        (
            "a value",
            new PutCommand(new PutOperation("k"u8.ToArray(), "v"u8.ToArray())),
            new PutCommand(new PutOperation("k"u8.ToArray(), "w"u8.ToArray()))
        ),
        ("a lease's time", new LeaseGrantCommand(7, 60), new LeaseGrantCommand(7, 61)),
        (
            "an alarm's member",
            new AlarmCommand(true, new Alarm(AlarmKind.LowDisk, new MemberId(1))),
            new AlarmCommand(true, new Alarm(AlarmKind.LowDisk, new MemberId(2)))
        ),
        (
            "a password",
            new UserAddCommand("ann", "one"u8.ToArray(), true),
            new UserAddCommand("ann", "other"u8.ToArray(), true)
        ),
        ("a role's name", new RoleCommand(true, "r"), new RoleCommand(true, "s")),
    ];

    [Test]
    public void What_an_entry_changes_is_in_its_hash()
    {
        foreach ((string what, Command one, Command other) in Pairs)
        {
            ApplyResult first = Apply(one),
                second = Apply(other);
            Assert.That(
                (first.Outcome.Code, second.Outcome),
                Is.EqualTo((0, first.Outcome)),
                what + ": not what is under test"
            );
            Assert.That(second.Hash, Is.Not.EqualTo(first.Hash), what);
            Assert.That(Apply(one).Hash, Is.EqualTo(first.Hash), what);
        }
    }

    /// <summary>Goal: members of two versions compare their hashes, so no version may hash an entry otherwise.</summary>
    [Test]
    public void The_hashes_stay_the_same()
    {
        Command[] commands = [.. Pairs.Select(pair => pair.One), new ImportBegin(2, 3), new CompactCommand(1)];
        UInt128 all = commands.Aggregate(UInt128.Zero, (sum, command) => sum ^ Apply(command).Hash);
        Assert.That($"{all:X32}", Is.EqualTo("188D11B79D49F5859AB511EFA75DC8FE"));
    }

    private static ApplyResult Apply(Command command)
    {
        using LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        machine.Open(default);
        ApplyResult[] results = new ApplyResult[1];
        machine.ApplyBatch(
            [new CommittedEntry(1, 1, 1_000, EntryKind.Command, CommandWriter.Encode(command), true)],
            results
        );
        return results[0];
    }
}
