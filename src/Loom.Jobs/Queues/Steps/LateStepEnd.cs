using Loom.Core.Model;
using static Loom.LowLevel.Conditions;

namespace Loom.Jobs;

/// <summary>
/// Records the end of a step whose worker has lost the job meanwhile, for example in a long pause (rule J17).
/// </summary>
/// <remarks>
/// The claim's fence refuses that write, but the result is real: the card was charged. It is kept if no other worker has
/// begun the step since. The write then has the conditions that the step's entry is unchanged, and that the job is
/// unchanged and not running. So it is ordered as the write of any other process is.
/// </remarks>
/// <param name="held">The claim that has ended.</param>
/// <param name="entry">The entry to write, with the revision of the one that it replaces.</param>
/// <param name="isCounted">
/// Whether each attempt is recorded before it runs. Only then does an unchanged entry prove that no other worker has
/// begun the step. For any other step, no other worker may have claimed the job.
/// </param>
internal sealed class LateStepEnd(HeldJob held, StepRecord entry, bool isCounted)
{
    private readonly JobKeys.Folder steps = held.Keys.StepsOf(held.Record);

    /// <summary>Sends the entry together with the step's own writes.</summary>
    /// <exception cref="FenceLostException">The result comes too late. Nothing was applied.</exception>
    public async ValueTask<TransactionResult> SendAsync(Transaction own, CancellationToken token)
    {
        PutOperation put = steps.Put(entry.Key, entry.ToBytes());
        while (true)
        {
            StoredJob job = await ReadIdleJobAsync().ConfigureAwait(false);
            DateTimeOffset now = held.Store.Time.GetUtcNow();
            JobRecord next = job.Record.WithLateStep(entry.Key, now);
            (TransactionResult? result, _) = await held.SendAsync(
                    [job.Unchanged, ModRevision(put.Key) == entry.ModRevision],
                    [put, .. JobWrites.Move(held.Keys, held.Id, job, next, now)],
                    own,
                    BacklogRole.Worker,
                    token
                )
                .ConfigureAwait(false);
            if (result is not null)
            {
                return result;
            }
        }
    }

    /// <summary>
    /// Reads the job as soon as it does not run. A worker that has claimed it is about to park it for this step.
    /// </summary>
    private async Task<StoredJob> ReadIdleJobAsync()
    {
        while (true)
        {
            (StoredJob? job, OperationResult[] read) = await held.ReadAsync([steps.Get(entry.Key)], default)
                .ConfigureAwait(false);
            bool isUnchanged = (JobReads.PairOf(read[0])?.ModRevision.Number ?? 0) == entry.ModRevision;
            if (!isUnchanged || !held.IsSameRun(job) || !(isCounted || job.Record.WorkerId == held.Worker.Id))
            {
                throw held.Refusal();
            }

            if (job.State != JobState.Running)
            {
                return job;
            }

            await Task.Delay(IdempotentRetry.Pause, held.AtMostOnceToken).ConfigureAwait(false);
        }
    }
}
