using Loom.Store.Records;
using static Loom.LowLevel.Conditions;

namespace Loom.Jobs;

/// <summary>
/// Reads and writes the steps of a job for its holder. Each write has the fence, and the condition that its entry is
/// unchanged. So it can be repeated, and it never overwrites a signal (J11).
/// </summary>
internal sealed class Journal(HeldJob held)
{
    private readonly JobKeys.Family steps = held.Keys.StepsOf(held.Record);

    public StepEntries Entries { get; } = new();

    public bool IsStale => Entries.Revision < held.ChangedAt;

    public string ChildId(string name) => held.Id + JobKeys.ChildSeparator + name;

    public JobKeys KeysOf(StepRecord child) => child.Queue == held.Keys.Queue ? held.Keys : new(child.Queue!);

    public Compare HasNoOutcome(StepRecord child) =>
        ModRevision(steps[StepEntries.Outcome + child.Name]) < child.Begun + 1;

    public ValueTask ReadAsync() => held.RepeatAsync(() => held.Reads.StepsAsync(held.Record, Entries, held.Token));

    /// <summary>Enqueues a child, or lets it go on, together with its entry.</summary>
    /// <exception cref="InvalidOperationException">A child of another parent has its id.</exception>
    public async Task EnqueueAsync(StepRecord entry, JobRecord child, IEnumerable<Operation> more)
    {
        (JobKeys keys, string id) = (KeysOf(entry), ChildId(entry.Name));
        List<Operation> writes = JobWrites.Move(keys, id, null, child, held.Store.Time.GetUtcNow());
        bool isWritten = await WriteAsync(
                entry with
                {
                    // The record for an undo is cancelled, and has no order. A later retry must not begin with that one.
                    Child = entry.State == JobState.Waiting ? child.ToBytes() : entry.Child,
                    Begun = Entries.Revision,
                    CalledAt = entry.State == JobState.Waiting ? Entries.Revision : entry.CalledAt,
                    IsCancelled = false,
                },
                keys.IsNotOpen(id),
                [.. writes, keys.Done.Delete(id), keys.FailedChild.Delete(id), .. more]
            )
            .ConfigureAwait(false);
        if (!isWritten)
        {
            throw new InvalidOperationException(
                $"The queue {keys.Queue} has a job {id} of another parent. Nothing was enqueued. The parent tries again."
            );
        }
    }

    /// <summary>False: a condition did not hold, or the entry has changed. The journal is stale then.</summary>
    /// <param name="entry">With the revision of the entry that it replaces.</param>
    /// <param name="conditions">Of <paramref name="more"/>.</param>
    /// <param name="more">Other writes of the job.</param>
    /// <param name="commit">The user's transaction.</param>
    public async Task<bool> WriteAsync(
        StepRecord entry,
        Compare[]? conditions = null,
        Operation[]? more = null,
        Func<LoomTransaction, Task>? commit = null
    )
    {
        entry = entry with
        {
            Round = held.Record.Round,
            Worker = held.Record.Worker,

            // Only the holder writes a step, and it may have written that this one runs.
            ModRevision =
                entry.Kind == JobStepKind.Step ? Entries.Find(entry.Key)?.ModRevision ?? 0 : entry.ModRevision,
        };
        PutOperation put = steps.Put(entry.Key, entry.ToBytes());
        Compare[] guards = [held.Stands, ModRevision(put.Key) == entry.ModRevision, .. conditions ?? []];
        TransactionResult? last = null;
        async ValueTask<TransactionResult> Send(Transaction own, CancellationToken _)
        {
            last = await SendAsync(entry, guards, [put, .. more ?? []], own).ConfigureAwait(false);
            return last;
        }

        held.WroteSteps = true;
        if (commit is null)
        {
            await Send(HeldJob.Nothing, default).ConfigureAwait(false);
        }
        else
        {
            CommitLoop loop = new(held.Store, Send) { PauseBeforeRegrant = PauseBeforeRegrant };
            await loop.RunAsync(commit, default).ConfigureAwait(false);
        }

        if (last is not { Succeeded: true })
        {
            return false;
        }

        entry.ModRevision = last.Revision.Number;
        Entries.Add(entry);
        held.Progressed?.Invoke();
        return true;
    }

    /// <summary>The leases of the step's own puts wait for a full store too, or the finished step would run again.</summary>
    private TimeSpan? PauseBeforeRegrant(LoomException error) =>
        JobRunner.CanBeMended(error) && !held.Token.IsCancellationRequested
            ? IdempotentRetry.AfterRefusal
            : held.PauseBeforeRetry(error);

    /// <summary>A step has done its work by now. So its record waits for a full store, and no token cuts a try short.</summary>
    private async ValueTask<TransactionResult> SendAsync(
        StepRecord entry,
        Compare[] guards,
        Operation[] writes,
        Transaction own
    )
    {
        while (true)
        {
            try
            {
                (TransactionResult? result, bool inDoubt) = await held.SendAsync(guards, writes, own, default)
                    .ConfigureAwait(false);
                if (result is not null)
                {
                    return result;
                }

                (_, OperationResult[] read) = await held.ReadAsync([steps.Get(entry.Key)], default)
                    .ConfigureAwait(false);
                held.RequireStanding();
                KeyValue? stored = JobReads.PairOf(read[0]);
                bool isNewer = stored?.ModRevision.Number > entry.ModRevision;
                if (isNewer || !inDoubt)
                {
                    return new()
                    {
                        Revision = stored?.ModRevision ?? default,
                        Succeeded = isNewer && stored!.Value.Span.SequenceEqual(((PutOperation)writes[0]).Value.Span),
                    };
                }
            }
            catch (LoomException refusal) when (JobRunner.CanBeMended(refusal))
            {
                await Task.Delay(IdempotentRetry.AfterRefusal, held.Token).ConfigureAwait(false);
            }
        }
    }
}
