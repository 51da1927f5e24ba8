using Loom.Raft.Diagnostics;
using Loom.Raft.Log;
using Loom.Raft.Platform;
using Loom.Raft.Replica;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// The thread that applies committed entries to the state machine, in order, so that the loop never waits for it
/// (rule N1).
/// </summary>
/// <remarks>
/// It also switches to a snapshot that replaces the state (rule S3). Between two work items it captures the state for
/// snapshots and backups, and lets <see cref="CheckpointTaker"/> check whether a checkpoint is due. Any exception from
/// the state machine means that this replica is broken, and ends it (decision 0030).
/// </remarks>
internal sealed class ApplierThread
{
    /// <summary>
    /// The nanoseconds after which applying one batch is logged as slow, because all writes wait for the applier.
    /// </summary>
    private const long LongApply = 1_000_000_000;

    /// <summary>The nanoseconds between two checks for disk space, while applying is paused (rule S6).</summary>
    private const long SpaceRetry = 100_000_000;

    private readonly Applier applier;
    private readonly CheckpointTaker checkpoints;
    private readonly HostContext context;
    private readonly Action<IStateInstallation> settled;
    private readonly Signal work = new();
    private readonly Queue<object> waiting = new();
    private readonly Thread thread;
    private bool failed;
    private volatile bool stopping;

    /// <summary>Creates the thread, which runs after <see cref="Start"/>.</summary>
    /// <param name="context">What the replica's threads share.</param>
    /// <param name="applier">Does the actual applying.</param>
    /// <param name="checkpointIndex">The index of the newest checkpoint of the opened state.</param>
    /// <param name="settled">Is called with an installation after the state machine has switched to it, so that it gets
    /// disposed. The callback must only signal, and not block.</param>
    public ApplierThread(HostContext context, Applier applier, long checkpointIndex, Action<IStateInstallation> settled)
    {
        this.context = context;
        this.applier = applier;
        this.settled = settled;
        checkpoints = new CheckpointTaker(context, applier, checkpointIndex);
        thread = context.NewThread("loom apply", Run);
    }

    /// <summary>
    /// The feed for observers, which learns of applied entries before the loop does. It is set before the start, and is
    /// null on an observer.
    /// </summary>
    public ObserverFeed? Feed { get; set; }

    /// <summary>Gets the hash after each batch, for the next replay. It is null on an observer, which has no log.</summary>
    public AppliedFile? Marks { get; init; }

    /// <inheritdoc cref="Applier.Lineage"/>
    public Model.Lineage Lineage => applier.Lineage;

    public void Start() => thread.Start();

    /// <summary>
    /// Queues entries to apply. The loop calls it, and the queue stays short because the replica hands out only a few
    /// work items at a time.
    /// </summary>
    public void Give(ApplyWork next) => Enqueue(next);

    /// <summary>
    /// Queues a capture of the state. The loop calls it, for at most two transfers and two backups at a time.
    /// </summary>
    public void Give(CaptureRequested next) => Enqueue(next);

    /// <summary>Queues the switch to a snapshot. The loop calls it, for one snapshot at a time.</summary>
    public void Give(InstallWork next) => Enqueue(next);

    /// <summary>
    /// Lets the applier's thread finish its current work item, and waits at most <paramref name="limit"/> for it to
    /// end. Entries that still wait are applied after the next start.
    /// </summary>
    /// <returns>False if the thread is stuck in the state machine.</returns>
    public bool Stop(TimeSpan limit)
    {
        stopping = true;
        if (thread.ThreadState.HasFlag(ThreadState.Unstarted))
        {
            return true;
        }
        work.Set();
        bool ended = thread.Join(limit);
        RefuseCaptures();
        return ended;
    }

    /// <summary>
    /// Takes a last checkpoint, so that the next start has nothing to replay. Call it after <see cref="Stop"/>, and
    /// before the state machine is closed. A broken replica takes none.
    /// </summary>
    /// <returns>False if the checkpoint did not finish in time. The previous one then stays in force.</returns>
    public bool CheckpointAtClose(TimeSpan limit)
    {
        long until = context.Now() + (limit.Ticks * 100);
        // If a snapshot waits to replace this state, the next start finishes that. The old state is not worth keeping.
        lock (waiting)
        {
            if (waiting.Any(static next => next is InstallWork))
            {
                return true;
            }
        }
        return failed || checkpoints.TakeLast(until);
    }

    /// <summary>
    /// Answers the waiting requests for a snapshot of the state with null, because this thread will no longer serve
    /// them.
    /// </summary>
    private void RefuseCaptures()
    {
        CaptureRequested[] left;
        lock (waiting)
        {
            left = [.. waiting.OfType<CaptureRequested>()];
        }
        foreach (CaptureRequested capture in left)
        {
            capture.Done(null);
        }
    }

    private void Enqueue(object next)
    {
        lock (waiting)
        {
            waiting.Enqueue(next);
        }
        work.Set();
    }

    private void Run()
    {
        while (!stopping)
        {
            object? next;
            lock (waiting)
            {
                _ = waiting.TryDequeue(out next);
            }
            try
            {
                if (next is null)
                {
                    _ = work.Wait(1_000_000_000);
                }
                else
                {
                    Do(next);
                }
                if (!stopping)
                {
                    checkpoints.TakeIfDue(context.Now());
                }
            }
            catch (Exception e)
            {
                failed = true;
                context.Runner.Bring(new HostFailed(e));
                RefuseCaptures();
                return;
            }
        }
    }

    private void Do(object next)
    {
        switch (next)
        {
            case ApplyWork entries:
                Apply(entries);
                break;
            case InstallWork state:
                Install(state);
                break;
            case CaptureRequested capture:
                context.Runner.Bring(new StateCaptured(applier.Capture(), capture.Done));
                break;
        }
    }

    private void Apply(ApplyWork next)
    {
        while (Fitting(next) is { } part)
        {
            bool endsWork = part.Entries.Count == next.Entries.Count;
            Apply(part, endsWork);
            if (endsWork)
            {
                return;
            }
            (_, next) = next.SplitAt(part.Entries.Count);
        }
    }

    /// <summary>
    /// Returns as many of the first entries as there is disk space to apply (rule S6). It splits the work because, in a
    /// replay, the earlier process may have had space only because it applied these entries one by one.
    /// </summary>
    /// <returns>The entries to apply now, or null if not even the first one will ever be applied.</returns>
    private ApplyWork? Fitting(ApplyWork next)
    {
        while (!applier.TryReserve(next, out string? obstacle))
        {
            if (next.Entries.Count == 1)
            {
                return AwaitReady(next, obstacle) ? next : null;
            }
            (next, _) = next.SplitAt((next.Entries.Count + 1) / 2);
        }
        return next;
    }

    private void Apply(ApplyWork part, bool endsWork)
    {
        long bytes = 0;
        foreach (Entry entry in part.Entries)
        {
            bytes += entry.Body.Length;
        }
        long began = context.Now();
        AppliedBatch applied = applier.ApplyBatch(part) with { EndsWork = endsWork };
        long took = context.Now() - began;
        if (!applier.IsUnverified)
        {
            Marks?.Record(applied.LastIndex, applied.LastTerm, applied.ApplyHash);
        }
        Feed?.Applied(part.Entries, applied.ApplyHash);
        context.Runner.Bring(new BatchApplied(applied));
        context.Metrics.Applied(took);
        if (took > LongApply)
        {
            ReportLong(part, took);
        }
        checkpoints.Applied(applier.LastWrites, bytes);
    }

    private void ReportLong(ApplyWork part, long took)
    {
        HeaviestEntry heaviest = applier.Heaviest;
        if (heaviest.Index == 0)
        {
            return;
        }
        context.Log.LogWarning(
            RaftEvents.SlowApply,
            "Applying took {Seconds:0.0} s, and all writes waited on this member. The most of it was probably entry {Index}: {Kind} of {Bytes} bytes, with the work of {Keys} keys; {Others} other entries were applied with it",
            took / 1e9,
            heaviest.Index,
            applier.Describe(part.Entries[(int)(heaviest.Index - part.Entries[0].Index)]),
            heaviest.Bytes,
            heaviest.Keys,
            part.Entries.Count - 1
        );
    }

    /// <summary>
    /// Waits until an entry can be applied whole, because applying cannot pause in the middle of one. It may be waiting
    /// for disk space (rule S6) or for a damaged record to be repaired (rule S9).
    /// </summary>
    /// <returns>
    /// False if the entry will not be applied, because the member closes or a snapshot replaces the state.
    /// </returns>
    private bool AwaitReady(ApplyWork next, string? obstacle)
    {
        ApplyPaused? told = null;
        bool isReplaced;
        do
        {
            if (told?.LacksData != applier.LacksData)
            {
                context.Runner.Bring(told = new ApplyPaused(obstacle, applier.LacksData));
            }
            _ = work.Wait(SpaceRetry);
            if (stopping)
            {
                return false;
            }
            // Checkpoints let the log and the record files shrink, so they are what frees space.
            checkpoints.TakeIfDue(context.Now(), needsSpace: !applier.LacksData);
        } while (!(isReplaced = TryDropForSnapshot()) && !applier.TryReserve(next, out obstacle));
        context.Runner.Bring(new ApplyPaused(null));
        return !isReplaced;
    }

    /// <summary>
    /// Drops the queued entries and returns true if a snapshot is queued, because that snapshot contains them all.
    /// </summary>
    private bool TryDropForSnapshot()
    {
        lock (waiting)
        {
            if (!waiting.Any(static next => next is InstallWork))
            {
                return false;
            }
            object[] kept = [.. waiting.Where(static next => next is not ApplyWork)];
            waiting.Clear();
            Array.ForEach(kept, waiting.Enqueue);
            return true;
        }
    }

    /// <summary>
    /// Switches the state machine to a snapshot. If the member stops before the switch, the next start finishes it,
    /// because the log's record of the snapshot is already flushed.
    /// </summary>
    private void Install(InstallWork state)
    {
        // Wait for a running checkpoint, because the switch removes the records that it is writing.
        for (RunningTime waited = new(context.Now()); !checkpoints.IsSettled(context.Now() + 100_000_000); )
        {
            if (stopping)
            {
                return;
            }
            if (waited.LookAt(context.Now()) > CheckpointTaker.Timeout)
            {
                throw new IOException(
                    $"the checkpoint before the switch to the state of entry {state.Manifest.At.Index} is not on the disk after {CheckpointTaker.Timeout / 1_000_000_000} s"
                );
            }
        }
        SnapshotInstalled installed = applier.Switch(state);
        Marks?.Resume();
        checkpoints.Replace(installed.Opened.CheckpointIndex);
        Feed?.Tail.Restart(installed.Opened.Index);
        context.Runner.Bring(installed);
        settled(state.Installation);
    }
}
