using Loom.Raft.Diagnostics;
using Loom.Raft.Platform;
using Loom.Raft.Replica;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Applies what the replica hands out, in order (N1): entries, and a state that replaces the present one (S3). Between
/// two works it captures the state and lets <see cref="CheckpointTaker"/> look whether a checkpoint is due. What the
/// machine throws means that this replica is broken (decision 0030).
/// </summary>
internal sealed class ApplierThread
{
    /// <summary>All writes wait for the applier: what took it longer than this leaves a line in the log.</summary>
    private const long LongApply = 1_000_000_000;

    /// <summary>How often it is looked whether there is space to apply what waits (S6).</summary>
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

    /// <param name="context">What the replica's threads share.</param>
    /// <param name="applier">What it drives.</param>
    /// <param name="checkpointIndex">Of the newest checkpoint of the opened state.</param>
    /// <param name="settled">Told of an installation that the machine has switched to, to dispose of it; must only
    /// signal.</param>
    public ApplierThread(HostContext context, Applier applier, long checkpointIndex, Action<IStateInstallation> settled)
    {
        this.context = context;
        this.applier = applier;
        this.settled = settled;
        checkpoints = new CheckpointTaker(context, applier, checkpointIndex);
        thread = context.NewThread("loom apply", Run);
    }

    /// <summary>Is told what was applied, before the loop is. Set before the start; null on an observer.</summary>
    public ObserverFeed? Feed { get; set; }

    /// <inheritdoc cref="Applier.Lineage"/>
    public Model.Lineage Lineage => applier.Lineage;

    public void Start() => thread.Start();

    /// <summary>Loop thread. Bounded by the replica, which hands out few works at a time.</summary>
    public void Give(ApplyWork next) => Enqueue(next);

    /// <summary>Loop thread. Bounded by who may ask: transfers and backups, two of each.</summary>
    public void Give(CaptureRequested next) => Enqueue(next);

    /// <summary>Loop thread. One at a time.</summary>
    public void Give(InstallWork next) => Enqueue(next);

    /// <summary>
    /// Finishes the work in hand and ends; what waits is applied after the next start. False: it is stuck in the
    /// machine.
    /// </summary>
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
    /// After <see cref="Stop"/>, before the machine is closed: a checkpoint of what no checkpoint holds, so that the
    /// next start replays nothing. Not of a broken replica.
    /// False: it is not finished in time; the one before it stays in force.
    /// </summary>
    public bool CheckpointAtClose(TimeSpan limit)
    {
        long until = context.Now() + (limit.Ticks * 100);
        // A state that waits to replace this one is finished by the next open; there is nothing to keep of the one
        // before it.
        lock (waiting)
        {
            if (waiting.Any(static next => next is InstallWork))
            {
                return true;
            }
        }
        return failed || checkpoints.TakeLast(until);
    }

    /// <summary>This thread takes no captures any more. Their callers still wait, so they get their results here.</summary>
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
                context.Turn.Bring(new HostFailed(e));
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
                context.Turn.Bring(new StateCaptured(applier.Capture(), capture.Done));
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
    /// As much of a work, from its beginning, as there is space for (S6): its entries may have been applied one by one
    /// before, by the process whose log is replayed here.
    /// Null: not even one entry can be applied, and none will be.
    /// </summary>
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
        Feed?.Applied(part.Entries, applied.ApplyHash);
        context.Turn.Bring(new BatchApplied(applied));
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
            "Applying took {Seconds:0.0} s, and all writes waited on this member. The most of it was probably entry {Index}: {Kind} of {Bytes} bytes, for which {Keys} keys were looked at or changed; {Others} other entries were applied with it",
            took / 1e9,
            heaviest.Index,
            applier.Describe(part.Entries[(int)(heaviest.Index - part.Entries[0].Index)]),
            heaviest.Bytes,
            heaviest.Keys,
            part.Entries.Count - 1
        );
    }

    /// <summary>
    /// Before the first entry, not in the middle of one (S6, S9). False: the work is not applied. The member closes, or a
    /// snapshot takes its place.
    /// </summary>
    private bool AwaitReady(ApplyWork next, string? obstacle)
    {
        ApplyPaused? told = null;
        bool isReplaced;
        do
        {
            if (told?.LacksData != applier.LacksData)
            {
                context.Turn.Bring(told = new ApplyPaused(obstacle, applier.LacksData));
            }
            _ = work.Wait(SpaceRetry);
            if (stopping)
            {
                return false;
            }
            // Log and records shrink behind checkpoints, which is what gives space back.
            checkpoints.TakeIfDue(context.Now());
        } while (!(isReplaced = TryDropForSnapshot()) && !applier.TryReserve(next, out obstacle));
        context.Turn.Bring(new ApplyPaused(null));
        return !isReplaced;
    }

    /// <summary>A snapshot that waits holds every entry that was handed out before it.</summary>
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
    /// What stops before the switch is finished by the next open: the place of the state in the log is flushed.
    /// </summary>
    private void Install(InstallWork state)
    {
        // The records that a checkpoint is being taken of go with the old state.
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
        checkpoints.Replace(installed.Opened.CheckpointIndex);
        Feed?.Tail.Restart(installed.Opened.Index);
        context.Turn.Bring(installed);
        settled(state.Installation);
    }
}
