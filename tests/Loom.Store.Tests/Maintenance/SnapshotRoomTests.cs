using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Maintenance;
using Loom.Store.Mvcc;
using Loom.Store.Snapshots;
using Loom.Store.State;
using Loom.Testing.Storage;
using Microsoft.Extensions.Logging.Abstractions;
using NUnit.Framework;

namespace Loom.Store.Tests.Maintenance;

/// <summary>S13 as decisions. Method: a snapshot declares its size in percent of the memory of this process.</summary>
internal sealed class SnapshotRoomTests
{
    [TestCase(false, 1, 0, false, false)]
    [TestCase(false, 65, 60, true, false)]
    [TestCase(true, 2, 1, false, false)]
    [TestCase(true, 200, 199, false, true)]
    [TestCase(true, 200, 135, true, true)]
    public void A_replica_gives_up_no_more_than_it_must(
        bool isObserver,
        int percent,
        int historyPercent,
        bool loadsAlone,
        bool skipsHistory
    )
    {
        InstallPlan plan = Plan(new SnapshotRoom(isObserver, 0, NullLogger.Instance), percent, historyPercent);

        Assert.That((plan.LoadsAlone, plan.SkipsHistory), Is.EqualTo((loadsAlone, skipsHistory)));
    }

    [TestCase(false, 99, "Or drop the history")]
    [TestCase(false, 0, "Or delete keys")]
    [TestCase(true, 5, "Or delete keys")]
    public void A_state_that_cannot_fit_is_refused(bool isObserver, int historyPercent, string advice) =>
        Assert.That(
            () => Plan(new SnapshotRoom(isObserver, 0, NullLogger.Instance), 100, historyPercent),
            Throws.TypeOf<StateTooLargeException>().With.Message.Contains(advice)
        );

    [Test]
    public void After_the_heap_was_full_no_snapshot_is_built_beside_the_old_state()
    {
        SnapshotRoom room = new(isObserver: false, 0, NullLogger.Instance);

        room.NoteOutOfMemory();

        Assert.That(Plan(room, 1, 0).LoadsAlone, Is.True);
    }

    private static InstallPlan Plan(SnapshotRoom room, int percent, int historyPercent)
    {
        using LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        long history = HistoryRoom.MemoryBytes / 100 * historyPercent;
        LoadMemory memory = new(HistoryRoom.MemoryBytes / 100 * percent, history, history);
        return room.Plan(new StateHeader(0, default, MachineState.Initial), memory, machine.Current);
    }
}
