using Loom.Raft;
using Loom.Store.Snapshots;
using Loom.Store.State;

namespace Loom.TestSupport;

/// <summary>Installs each snapshot as a test says, whatever the heap holds.</summary>
internal sealed class PlannedRoom(InstallPlan next = default) : ISnapshotRoom
{
    public InstallPlan Next { get; set; } = next;

    /// <summary>Runs while the machine has neither the old state nor the new one in memory.</summary>
    public Action WhileEmpty { get; set; } = static () => { };

    public InstallPlan Plan(StateHeader snapshot, LoadMemory memory, StateGeneration present) => Next;

    public void NoteOutOfMemory() { }

    public void Reclaim(InstallPlan plan) => WhileEmpty();
}
