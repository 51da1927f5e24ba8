namespace Loom.Jobs;

/// <summary>Ends the children of a stopped job that have no worker, so that the job itself can end (rule J16).</summary>
/// <remarks>
/// Only the workers of a child's own queue take it over and undo it. Without one, its parent would wait through a cancel
/// or a deadline for ever. A child with steps ends with a failed undo, so its parent is kept for a retry, and a person
/// is told.
/// </remarks>
internal sealed class StrandedChildren(JobQueue queue, string id, JobRecord parent, DateTimeOffset now)
{
    /// <summary>How long a child must have been due. A restart of its only worker should take less.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromMinutes(5);

    // The pause between two checks doubles from the first to the second of these.
    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MaxPause = TimeSpan.FromHours(1);

    /// <summary>Returns the record of a job that is being suspended, with a check of its children if it is stopped.</summary>
    public static JobRecord Watched(JobRecord job, DateTimeOffset now) =>
        job.EndsAs is null || job.CheckChildrenAt < now + MinPause
            ? job
            : job with
            {
                CheckChildrenAt = now + MinPause,
            };

    /// <summary>Ends the children without a worker, and returns the parent's record with the time of the next check.</summary>
    public async Task<JobRecord> CheckAsync(CancellationToken token)
    {
        StepEntries entries = new();
        await queue.Reads.StepsAsync(parent, entries, token).ConfigureAwait(false);
        List<StepRecord> open = entries.All.FindAll(entry => entry.IsOpenChild);
        foreach (IGrouping<string?, StepRecord> ofQueue in open.GroupBy(entry => entry.Queue))
        {
            await CheckQueueAsync([.. ofQueue], token).ConfigureAwait(false);
        }

        long pause = Math.Clamp((now - (parent.ClaimedAt ?? now)).Ticks, MinPause.Ticks, MaxPause.Ticks);
        return parent with { CheckChildrenAt = open.Count == 0 ? null : now.AddTicks(pause) };
    }

    private async Task CheckQueueAsync(StepRecord[] children, CancellationToken token)
    {
        // A pause is the wish of an operator, who may have stopped the workers too.
        if (
            queue.ChildOf(id, parent, children[0])?.Queue is not { } theirs
            || (await theirs.GetStatusAsync(token).ConfigureAwait(false)).IsPaused
        )
        {
            return;
        }

        IReadOnlyList<JobWorkerInfo> workers = await theirs.ListWorkersAsync(token).ConfigureAwait(false);
        IEnumerable<StepRecord> stranded = children.Where(entry =>
            !workers.Any(worker => worker.Takes(entry.ChildRecord().Kind))
        );
        foreach (StepRecord[] some in stranded.Chunk(SharedEntries.MostInEntry))
        {
            await Task.WhenAll(some.Select(entry => EndAsync(entry, token))).ConfigureAwait(false);
        }
    }

    private async Task EndAsync(StepRecord entry, CancellationToken token)
    {
        if (queue.ChildOf(id, parent, entry) is not var (theirs, childId, isChild))
        {
            return;
        }

        JobRecord? child = null;
        await theirs.ChangeAsync(childId, Change, token).ConfigureAwait(false);
        if (child is { HasSteps: true } && (child.EndsAs is not null || IsOverdue(child)))
        {
            // The child's own workers would have passed the stop on.
            await theirs.StopChildrenAsync(childId, child, token).ConfigureAwait(false);
        }

        List<Operation>? Change(StoredJob? job)
        {
            child = job is { Record.IsOpen: true } && isChild(job.Record) ? job.Record : null;
            if (child?.State == JobState.Running)
            {
                Compare isDead = Conditions.Missing(theirs.Keys.WorkerKey(child.WorkerId));
                List<Operation> takeover = theirs.Seize(job!, child.GivenBack() with { WokenAt = now });
                return [new NestedOperation(new([isDead], takeover, []))];
            }

            return child is not null && IsOverdue(child)
                ? JobWrites.Move(theirs.Keys, childId, job, Failed(child, theirs.Name), now)
                : null;
        }
    }

    /// <remarks>A parked child has an alert of its own, and continues by itself after a deployment.</remarks>
    private bool IsOverdue(JobRecord child) =>
        child.ShownState == JobState.Waiting && now - (child.DueSince ?? parent.ClaimedAt) >= GracePeriod;

    private JobRecord Failed(JobRecord child, string queueName)
    {
        string error =
            $"The queue {queueName} has no worker for the kind '{child.Kind}'. Start one, and retry the topmost job.";
        if (!child.HasSteps)
        {
            return child.Stopping(JobState.Dead, error);
        }

        // A child that is not stopped belongs to a clean-up, and a retry must continue it.
        return RunEnd.PutAside(error, hasUndo: true).Change(child, now);
    }
}
