namespace Loom.Jobs;

/// <summary>
/// The job that a handler enqueues under its own id, in the transaction that completes its job. Each run of that
/// transaction's function has its own instance.
/// </summary>
/// <remarks>
/// An ordinary enqueue would find the id taken, or change the same key as the completion. So the enqueue writes nothing,
/// and the completion stores the successor as the job's replacement.
/// </remarks>
internal sealed class JobSuccessor(HeldJob held)
{
    private NewJob? successor;

    /// <summary>Takes a new job if it has the id of the job that is being completed, and returns whether it has.</summary>
    /// <exception cref="LoomException">JobAlreadyExists: the transaction has already enqueued a successor.</exception>
    public bool TryTake(string queue, NewJob job)
    {
        if (queue != held.Keys.Queue || job.Id != held.Id)
        {
            return false;
        }

        if (Interlocked.CompareExchange(ref successor, job, null) is not null)
        {
            throw new LoomException(
                LoomErrorCode.JobAlreadyExists,
                $"This transaction enqueues the job {job.Id} in {queue} twice. Nothing of it was applied. Enqueue it once."
            );
        }

        return true;
    }

    /// <summary>
    /// Returns a completion that also stores the successor. If another caller has replaced the job while it ran, that
    /// replacement wins, because it was meant to end the whole series.
    /// </summary>
    public RunEnd AddTo(RunEnd end)
    {
        if (successor is not { } next)
        {
            return end;
        }

        // By the claim, this worker recognizes its own write after a lost response (rule J2).
        byte[] record = (next.Record with { Claim = held.Fence.Revision.Number }).ToBytes();
        return end with
        {
            Change = (job, now) => end.Change(job.Next.IsEmpty ? job with { Next = record } : job, now),
            Writes = job => [.. end.Writes?.Invoke(job) ?? [], .. PayloadOf(next, job)],
        };
    }

    private Operation[] PayloadOf(NewJob next, JobRecord completed) =>
        next.Record.HasPayload && completed.Replacement()?.Nonce == next.Record.Nonce
            ? [held.Keys.DataOf(next.Record).Put(JobWrites.Payload, next.Payload)]
            : [];
}
