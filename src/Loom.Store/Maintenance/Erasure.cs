using Loom.Core.Diagnostics;
using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.State;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Maintenance;

/// <summary>
/// Removes compacted values from the files of this replica when the replicated state asks for it (rule S11).
/// </summary>
/// <remarks>
/// A compaction only makes old values unreachable. Their bytes stay in the record files and in the log until that space
/// is needed. An erase rewrites both. Because the request is part of the state, a replica that was down catches up on
/// it by itself, and one that is stopped in the middle starts again.
/// </remarks>
internal sealed class Erasure(IRaftNode node, LoomStateMachine machine, ILogger logger)
{
    private long target;
    private Task? log;

    /// <summary>The revision up to which this replica has finished erasing. Any thread may read it.</summary>
    public long ErasedRevision
    {
        get => Math.Max(Volatile.Read(ref field), machine.Directory.ErasedRevision);
        private set => Volatile.Write(ref field, value);
    }

    /// <summary>Starts, continues or finishes an erase. Call it regularly, from one thread.</summary>
    public void Tick()
    {
        StateGeneration state = machine.Current;
        if (log is null && state.EraseRevision > ErasedRevision)
        {
            target = state.EraseRevision;
            log = node.RenewLogAsync();
        }

        // The placeholder of a state has no files, but those of the state before it may still be there (rule S13).
        if (log is null || state.IsAwaited)
        {
            return;
        }

        bool areRecordsErased = state.InstalledCompactRevision >= target || state.Records.TryErase(target);
        if (areRecordsErased && log.IsCompleted)
        {
            Finish();
        }
    }

    private void Finish()
    {
        try
        {
            machine.Directory.ErasedRevision = target;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The disk may be full. The next tick tries again.
            return;
        }

        ErasedRevision = target;
        log = null;
        logger.LogInformation(
            StoreEvents.Erased,
            "The files of this replica no longer hold anything that was deleted or replaced before revision {Revision}",
            target
        );
    }
}
