namespace Loom.Jobs;

/// <summary>
/// Ends the children that have no worker, if their parent is stopped or their own deadline has passed (rule J16).
/// </summary>
/// <remarks>
/// Only the workers of a child's own queue stop it at its deadline, take it over and undo it. Without one, its parent
/// would wait through a cancel or a deadline for ever. A child with steps ends with a failed undo, so its parent is kept
/// for a retry, and a person is told.
/// </remarks>
internal sealed class StrandedChildren(JobQueue queue, string id, JobRecord parent, DateTimeOffset now)
{
    /// <summary>How long a child must have been due. A restart of its only worker should take less.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromMinutes(5);

    // The pause between two checks doubles from the first to the second of these.
    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MaxPause = TimeSpan.FromHours(1);

    /// <summary>
    /// Returns the record of a job that is being suspended, with a check of its children if it is stopped or one of them
    /// has a deadline.
    /// </summary>
    public static JobRecord Watched(JobRecord job, DateTimeOffset? childDeadline, DateTimeOffset now)
    {
        DateTimeOffset? since = job.EndsAs is not null || childDeadline < now ? now : childDeadline;
        DateTimeOffset? checkAt = since + MinPause;
        return checkAt is null || job.CheckChildrenAt < checkAt ? job : job with { CheckChildrenAt = checkAt };
    }

    /// <summary>Ends the children without a worker, and returns the parent's record with the time of the next check.</summary>
    public async Task<JobRecord> CheckAsync(CancellationToken token)
    {
        StepEntries entries = new();
        await queue.Reads.StepsAsync(parent, entries, token).ConfigureAwait(false);
        List<StepRecord> open = entries.All.FindAll(entry => entry.IsOpenChild);
        IEnumerable<StepRecord> mustEnd = open.Where(entry => parent.EndsAs is not null || IsPastDeadline(entry));
        foreach (IGrouping<string?, StepRecord> ofQueue in mustEnd.GroupBy(entry => entry.Queue))
        {
            await CheckQueueAsync([.. ofQueue], token).ConfigureAwait(false);
        }

        return parent with
        {
            CheckChildrenAt = open.Min(NextCheckOf),
        };
    }

    /// <summary>A child's own workers come first, because they call the application's hook for a dead job.</summary>
    private bool IsPastDeadline(StepRecord child) => now - child.ChildRecord().DeadlineAt >= MinPause;

    /// <summary>Returns when to check an open child again, or null if it may take as long as it likes.</summary>
    private DateTimeOffset? NextCheckOf(StepRecord child)
    {
        if (parent.EndsAs is not null)
        {
            return AfterPause(parent.ClaimedAt ?? now);
        }

        DateTimeOffset? deadline = child.ChildRecord().DeadlineAt;
        return IsPastDeadline(child) ? AfterPause(deadline!.Value) : deadline + MinPause;

        DateTimeOffset AfterPause(DateTimeOffset since) =>
            now.AddTicks(Math.Clamp((now - since).Ticks, MinPause.Ticks, MaxPause.Ticks));
    }

    private async Task CheckQueueAsync(StepRecord[] children, CancellationToken token)
    {
        if (queue.ChildOf(id, parent, children[0])?.Queue is not { } theirs)
        {
            return;
        }

        // A pause is the wish of an operator, who may have stopped the workers too. It holds up no deadline.
        bool isPaused = (await theirs.GetOwnStatusAsync(token).ConfigureAwait(false)).IsPaused;
        IReadOnlyList<JobWorkerInfo> workers = await theirs.ListWorkersAsync(token).ConfigureAwait(false);
        IEnumerable<StepRecord> stranded = children.Where(entry =>
            (!isPaused || IsPastDeadline(entry)) && !workers.Any(worker => worker.Takes(entry.ChildRecord().Kind))
        );
        foreach (StepRecord[] some in stranded.Chunk(SharedEntries.MostInEntry))
        {
            await Task.WhenAll(some.Select(entry => EndAsync(entry, isPaused, token))).ConfigureAwait(false);
        }
    }

    private async Task EndAsync(StepRecord entry, bool isPaused, CancellationToken token)
    {
        if (queue.ChildOf(id, parent, entry) is not var (theirs, childId, isChild))
        {
            return;
        }

        JobRecord? child = null;
        await theirs.ChangeAsync(childId, Change, token).ConfigureAwait(false);
        if (child is { HasSteps: true } && (child.Settled(now).EndsAs is not null || IsOverdue(child)))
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
                JobRecord? inDoubt = child.IsHandlerAtMostOnce
                    ? child.HandlerInterrupted($"The worker {child.Worker} stopped answering.")
                    : null;
                List<Operation> takeover = theirs.Seize(job!, child.GivenBack(), withoutSteps: inDoubt);
                return [new NestedOperation(new([isDead], takeover, []))];
            }

            if (child is { EndsAs: null, InDoubt: null } && child.DeadlineAt <= now)
            {
                // Each move stops a job that has passed its deadline, and ends it if it has nothing to undo.
                return JobWrites.Move(theirs.Keys, childId, job, child with { WokenAt = now }, now);
            }

            return child is not null && !isPaused && IsOverdue(child)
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
