namespace Loom.Jobs;

// How a stop reaches the descendants of a job, and how an operator ends a job by force (rule J13).
public sealed partial class JobQueue
{
    /// <summary>
    /// Ends a job and all its descendants by force, where a cancel does not end it. Their workers lose them at once,
    /// and no <c>catch</c> or <c>finally</c> of a workflow runs. A handler or a step that ignores its token may still
    /// run, but its fenced writes are refused. After an error, call it again.
    /// </summary>
    /// <param name="id">
    /// The id of the job. It may be waiting, running, or dead with steps that await their undo.
    /// </param>
    /// <param name="undo">
    /// Whether the undos of its steps still run, which needs a worker. Without them, the job has ended when this
    /// returns.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    /// <returns>False if the job is unknown, or has ended and owes no undo. Nothing has changed then.</returns>
    public Task<bool> TerminateAsync(string id, bool undo, CancellationToken cancellationToken = default) =>
        TerminateAsync(
            id,
            isChild: null,
            undo ? JobTermination.WithUndo : JobTermination.WithoutUndo,
            cancellationToken
        );

    /// <summary>
    /// Stops the open children of a stopped job. Children that the job has called to clean up keep running, unless the
    /// job was ended by force.
    /// </summary>
    internal async Task StopChildrenAsync(string id, JobRecord parent, CancellationToken token)
    {
        StepEntries entries = new();
        await Reads.StepsAsync(parent, entries, token).ConfigureAwait(false);
        bool isForced = parent.Termination != JobTermination.None;
        IEnumerable<StepRecord> open = entries.All.Where(entry =>
            entry.IsOpenChild && (isForced || JobRecord.Read(entry.Child).StopKeys is not null)
        );
        await StopChildrenAsync(id, parent, open, token).ConfigureAwait(false);
    }

    /// <summary>Stops those children of a job that these entries of its journal stand for.</summary>
    internal async Task StopChildrenAsync(
        string id,
        JobRecord parent,
        IEnumerable<StepRecord> children,
        CancellationToken token
    )
    {
        foreach (StepRecord[] some in children.Chunk(SharedEntries.MostInEntry))
        {
            await Task.WhenAll(some.Select(StopAsync)).ConfigureAwait(false);
        }

        async Task StopAsync(StepRecord entry)
        {
            if (ChildOf(id, parent, entry) is not var (queue, childId, isChild))
            {
                return;
            }

            if (parent.Termination != JobTermination.None)
            {
                await queue.TerminateAsync(childId, isChild, parent.Termination, token).ConfigureAwait(false);
            }
            else
            {
                JobRecord? Stopped(JobRecord job) => isChild(job) ? StoppedWith(parent, job) : null;
                await queue.ChangeAsync(childId, Stopped, token).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Returns where the child is that an entry of a job's journal stands for, or null if the entry names no valid job.
    /// A journal can be forged, so the caller may change only a record that passes <c>IsChild</c> (rule J15).
    /// </summary>
    internal (JobQueue Queue, string Id, Predicate<JobRecord> IsChild)? ChildOf(
        string id,
        JobRecord parent,
        StepRecord entry
    )
    {
        string childId = id + JobKeys.ChildSeparator + entry.Name;
        if (entry.Queue is null || !JobKeys.IsName(entry.Queue) || !JobKeys.IsId(childId))
        {
            return null;
        }

        JobQueue queue = entry.Queue == Name ? this : new JobQueue(run, entry.Queue, time);
        long nonce = JobRecord.Read(entry.Child).Nonce;
        return (queue, childId, job => job.Nonce == nonce && ParentLink.Names(job, Keys, parent));
    }

    /// <summary>
    /// Returns the writes that store a new record for a job that may be running. Only its worker knows whether it has
    /// steps, so the store chooses the branch. <paramref name="withoutSteps"/> is another record for a job that has none.
    /// </summary>
    internal List<Operation> Seize(StoredJob job, JobRecord next, JobRecord? withoutSteps = null)
    {
        Compare hasNoSteps = Conditions.ModRevision(Keys.StepsOf(next).All) < 1;
        List<Operation> withSteps = MoveOf(job, next with { HasSteps = true, HasProgress = true })!;
        List<Operation> plain = MoveOf(job, (withoutSteps ?? next) with { HasProgress = true })!;
        return [new NestedOperation(new([hasNoSteps], plain, withSteps))];
    }

    /// <summary>
    /// Wakes the jobs of a kind that an older version of their workflow has suspended, because the new version may wait
    /// differently.
    /// </summary>
    internal Task WakeOlderAsync(string kind, int version, CancellationToken token) =>
        ChangeAllAsync(
            new JobFilter { State = JobState.Waiting, Kind = kind },
            job =>
                job?.Record is { WaitsFor: not null, DueAt: not null, EndsAs: null } record && record.Version < version
                    ? MoveOf(job, record.Woken(time.GetUtcNow()))
                    : null,
            token
        );

    /// <summary>Returns the record of a child that its parent stops, or null if the child stays as it is.</summary>
    /// <remarks>
    /// Only a caller's cancel ends a child's wait for a person. After any other stop, the parent waits too, so that it
    /// undoes nothing. A plain child is then not stopped at all, because that would end it at once.
    /// </remarks>
    private JobRecord? StoppedWith(JobRecord parent, JobRecord child)
    {
        bool isNew = child.EndsAs is null && child.InDoubt != JobRecord.Handler;
        bool isDecided =
            parent.IsCancelledByCaller && !child.IsCancelledByCaller && (child.EndsAs is null || child.IsInDoubt);
        if (!child.IsOpen || !(isNew || isDecided))
        {
            return null;
        }

        JobRecord stopped = child.StoppedByParent() with { WokenAt = time.GetUtcNow() };
        return isDecided ? stopped.CancelledByCaller() : stopped;
    }

    /// <summary>
    /// Marks a job as ended by force, passes that on to its children, and then ends the job if it needs no undo. The
    /// job ends last, so that a call which fails in between leaves a job that a worker finishes.
    /// <paramref name="isChild"/> is set only when a parent passes this on to its child.
    /// </summary>
    private async Task<bool> TerminateAsync(
        string id,
        Predicate<JobRecord>? isChild,
        JobTermination how,
        CancellationToken token
    )
    {
        JobRecord? marked = null;
        if (!await ChangeAsync(id, Mark, token).ConfigureAwait(false))
        {
            return false;
        }

        await StopChildrenAsync(id, marked!, token).ConfigureAwait(false);
        if (how == JobTermination.WithoutUndo)
        {
            StepEntries entries = new();
            await Reads.StepsAsync(marked!, entries, token).ConfigureAwait(false);
            RunEnd end = RunEnd.Stopped.Reporting(UnfinishedSteps.Describe(entries.All, replay: null));
            JobRecord? Ended(JobRecord job) =>
                job.IsOpen && job.Nonce == marked!.Nonce ? end.Change(job, time.GetUtcNow()) : null;
            await ChangeAsync(id, Ended, token).ConfigureAwait(false);
        }

        return true;

        List<Operation>? Mark(StoredJob? job)
        {
            if (
                job?.Record is not ({ IsOpen: true } or { AwaitsUndo: true, ParentData: null })
                || isChild?.Invoke(job.Record) == false
            )
            {
                return null;
            }

            if (isChild is not null && job.Record.Termination >= how)
            {
                // The parent has passed this on before. Marking the child again would take it from the worker that
                // undoes it.
                marked = job.Record;
                return [];
            }

            marked = job.Record.Terminated(how, time.GetUtcNow()) with
            {
                IsStoppedByParent = isChild is not null,
                WokenAt = time.GetUtcNow(),
            };
            bool mayHaveActed = job.Record is { State: JobState.Running, IsHandlerAtMostOnce: true };
            return Seize(job, marked, mayHaveActed ? marked.HandlerInterrupted(JobRecord.OnlyAttemptLost) : null);
        }
    }
}
