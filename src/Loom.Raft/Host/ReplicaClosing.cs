using Loom.Raft.Diagnostics;
using Loom.Raft.Platform;
using Loom.Raft.Replica;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// The last part of closing a member, after its loop has ended (rule N5). It ends the other threads, and then flushes
/// and closes the state and the log.
/// </summary>
/// <param name="context">What the member's threads share.</param>
/// <param name="running">The replica to close.</param>
/// <param name="feed">The thread for observers, which may still be reading a capture of the state.</param>
/// <param name="remaining">Returns the time that is left for closing.</param>
internal sealed class ReplicaClosing(
    HostContext context,
    RunningReplica running,
    FeedThread feed,
    Func<TimeSpan> remaining
)
{
    private readonly ILogger log = context.Log;
    private bool failed = running.Board.HasFailed;

    public void Run()
    {
        bool written = running.Writer.Stop(remaining());
        bool applierEnded = running.Applier.Stop(remaining());
        bool snapshotsEnded = running.Snapshots.Stop(remaining());
        bool free = applierEnded && snapshotsEnded;
        List<ReplicaEvent> left = context.Inbox.TakeAll([]);
        Abandon(context, left);
        free = free && feed.Join(remaining());
        if (!written || !free)
        {
            log.LogError(
                RaftEvents.ThreadDidNotEnd,
                "The {What} did not end in time; it is not closed and the directory stays locked",
                written ? "state machine" : "log writer"
            );
        }
        if (applierEnded)
        {
            running.Marks.Dispose();
        }
        free = free && CloseMachine();
        if (written)
        {
            _ = context.TryClose("log", () => CloseLog(left));
        }
        if (!written || !free)
        {
            running.Directory.StayLocked();
        }
    }

    /// <summary>
    /// Releases the captured states and the downloaded snapshots in events that arrived after the loop's last step, and
    /// answers their callers.
    /// </summary>
    public static void Abandon(HostContext context, List<ReplicaEvent> left)
    {
        foreach (ReplicaEvent one in left)
        {
            switch (one)
            {
                case CaptureRequested capture:
                    capture.Done(null);
                    break;
                case StateCaptured captured:
                    _ = context.TryClose("captured state", () => captured.State?.Dispose());
                    captured.Done(null);
                    break;
                case SnapshotCollected collected:
                    _ = context.TryClose("collected state", collected.Installation.Dispose);
                    break;
            }
        }
    }

    private bool CloseMachine()
    {
        if (!failed && !running.Applier.CheckpointAtClose(remaining()))
        {
            log.LogWarning(
                RaftEvents.LastCheckpointUnfinished,
                "The last checkpoint was not finished in time: the next start replays the log from the one before"
            );
        }
        return context.TryClose("state machine", running.Machine.Close);
    }

    private void CloseLog(List<ReplicaEvent> left)
    {
        TakeLastBatch(left);
        FlushRest();
        running.Log.Dispose();
    }

    /// <summary>
    /// Completes the batch that was being written when the loop ended. Its completion is in the inbox, which the loop
    /// no longer reads.
    /// </summary>
    private void TakeLastBatch(List<ReplicaEvent> left)
    {
        foreach (LogBatchCompleted completed in left.OfType<LogBatchCompleted>())
        {
            running.Log.Completed(completed.Sequence, completed.Error);
            failed |= completed.Error is not null;
        }
    }

    /// <summary>
    /// Writes and flushes what the last steps have appended. None of it was acknowledged, so safety does not need this.
    /// But the next start is quicker if it has fewer votes and entries to repeat.
    /// </summary>
    private void FlushRest()
    {
        while (!failed && running.Log.TakeBatch() is { } batch)
        {
            try
            {
                batch.Write();
            }
            catch (NoSpaceException e)
            {
                log.LogWarning(
                    RaftEvents.LastEntriesNotWritten,
                    "The last entries were not written, there is no space: {Reason}",
                    e.Message
                );
                return;
            }
            batch.Flush();
            running.Log.Completed(batch.Sequence, null);
        }
    }
}
