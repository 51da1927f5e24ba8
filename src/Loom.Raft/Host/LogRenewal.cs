using Loom.Raft.Log;
using Loom.Raft.Replica;

namespace Loom.Raft.Host;

/// <summary>
/// Replaces all files of the log while the member runs (rule L12). That erases old entries from the disk, and it
/// repairs a log whose files were deleted.
/// </summary>
/// <remarks>
/// The log continues in a new segment. Checkpoints then follow each other until the log no longer needs the old
/// segments, which are deleted or filled with zeros.
/// </remarks>
internal sealed class LogRenewal(HostContext context, DurableLog log, LogWriterThread writer)
{
    private TaskCompletionSource? requested;
    private TaskCompletionSource? running;

    /// <summary>
    /// Requests a renewal. The task completes when a renewal that started after this call has ended. Any thread may
    /// call it.
    /// </summary>
    public Task RequestAsync()
    {
        TaskCompletionSource own = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task done = (Interlocked.CompareExchange(ref requested, own, null) ?? own).Task;
        context.Inbox.Post(Awake.Instance);
        return done;
    }

    /// <summary>
    /// Starts a requested renewal, or checks whether the running one has ended. The loop calls it after each step.
    /// </summary>
    public void Tick()
    {
        if (running is null)
        {
            BeginIfRequested();
        }
        else if (log.TryEndRenewal())
        {
            context.WantsCheckpoints = false;
            running.SetResult();
            running = null;
        }
        else if (log.NeedsAhead)
        {
            writer.WakePreparer();
        }
    }

    private void BeginIfRequested()
    {
        if (Volatile.Read(ref requested) is null)
        {
            return;
        }

        running = Interlocked.Exchange(ref requested, null);
        log.BeginRenewal();
        context.WantsCheckpoints = true;

        // The next step hands the first batch of the new segment to the writer.
        context.Inbox.Post(Awake.Instance);
    }
}
