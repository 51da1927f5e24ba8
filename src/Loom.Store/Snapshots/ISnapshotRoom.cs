using Loom.Raft;
using Loom.Store.State;

namespace Loom.Store.Snapshots;

/// <summary>How a snapshot is installed, so that it fits into the memory of this process.</summary>
/// <param name="LoadsAlone">True if the snapshot is only written to disk at first, and is loaded once the old state has
/// left the memory (rule S13). Otherwise its index is built beside the old state.</param>
/// <param name="SkipsHistory">True if old versions are left out, which only an observer may do (rule S10).</param>
internal readonly record struct InstallPlan(bool LoadsAlone = false, bool SkipsHistory = false)
{
    /// <summary>The memory that the load will take at its peak.</summary>
    public long Bytes { get; init; }
}

/// <summary>Decides how a snapshot gets into the memory of this process. Tests and the simulator decide without a heap.</summary>
internal interface ISnapshotRoom
{
    /// <summary>Decides before the first chunk of a snapshot arrives.</summary>
    /// <param name="snapshot">The header of the snapshot.</param>
    /// <param name="memory">The memory that it takes, as its sender has declared.</param>
    /// <param name="present">The state that it will replace.</param>
    /// <exception cref="StateTooLargeException">The snapshot would not fit even alone.</exception>
    InstallPlan Plan(StateHeader snapshot, LoadMemory memory, StateGeneration present);

    /// <summary>Notes that an installation has run out of memory, so that the next one is not built beside the old state.</summary>
    void NoteOutOfMemory();

    /// <summary>Is called on the applier's thread after the old state was given up, and before the new one is loaded.</summary>
    void Reclaim(InstallPlan plan);
}
