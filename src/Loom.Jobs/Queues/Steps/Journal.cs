using Loom.Store.Model;
using Loom.Store.Records;
using static Loom.LowLevel.Conditions;

namespace Loom.Jobs;

/// <summary>
/// Reads and writes the steps of a job for its holder. Each write has the fence, and the condition that its entry is
/// unchanged. So it can be repeated (J11).
/// </summary>
internal sealed class Journal(HeldJob held, StepEntries entries, int version)
{
    private readonly JobKeys.Family steps = held.Keys.StepsOf(held.Record);

    // The places of the ends that are being written. No later end may be delivered before them (J12).
    private readonly SortedSet<StepOrder> writing = [];
    private readonly Lock gate = new();
    private int sequence;

    public StepEntries Entries => entries;

    /// <summary>Whether the store has refused the last growth of a journal here. Each step must then be recorded before it runs (J5).</summary>
    public bool IsShortOfSpace => held.Worker.IsShortOfSpace || held.Waited.WaitsFor == JournalFullException.WaitsFor;

    /// <summary>The first end that is being written, or null if none is.</summary>
    public StepOrder? FirstWriting
    {
        get
        {
            lock (gate)
            {
                return writing.Count == 0 ? null : writing.Min;
            }
        }
    }

    public bool IsStale => Entries.Revision < held.ChangedAt;

    public string ChildId(string name) => held.Id + JobKeys.ChildSeparator + name;

    public JobKeys KeysOf(StepRecord child) => child.Queue == held.Keys.Queue ? held.Keys : new(child.Queue!);

    /// <summary>Whether the stored entry of a step says already that this attempt runs.</summary>
    public bool Shows(StepRecord begun) =>
        entries.Find(begun.Key) is { DueAt: null } shown && shown.State == begun.State && shown.Undo == begun.Undo;

    /// <summary>The entry of a call that ends now. Its place is reserved until <see cref="Release"/>.</summary>
    public StepRecord Ended(StepCall call, StepRecord entry, string? error)
    {
        lock (gate)
        {
            call.Writing ??= new StepOrder(entries.Revision, ++sequence);
            writing.Add(call.Writing.Value);
        }

        return entry with
        {
            State = error is null ? JobState.Done : JobState.Dead,
            Order = call.Writing.Value,
            EndedAt = held.Store.Time.GetUtcNow(),
            DueAt = null,
            Error = error ?? entry.Error,
            Progress = error is null ? default : entry.Progress,
        };
    }

    public void Release(StepCall call)
    {
        lock (gate)
        {
            writing.Remove(call.Writing ?? default);
            call.Writing = null;
        }
    }

    /// <summary>Records that the workflow gets the cancel here, behind all ends so far. No other write may be under way.</summary>
    public Task WriteCancelAsync()
    {
        DateTimeOffset now = held.Store.Time.GetUtcNow();
        return WriteStepAsync(
            new StepRecord
            {
                Kind = JobStepKind.Cancel,
                Name = StepRecord.CancelName,
                State = JobState.Done,
                Order = new StepOrder(entries.Revision, ++sequence),
                Version = version,
                StartedAt = now,
                EndedAt = now,
                Error = held.Record.EndsAs == JobState.Cancelled ? null : held.Record.Error,
            },
            null
        );
    }

    /// <summary>After a retry, the workflow no longer gets a recorded cancel.</summary>
    public Task WithdrawCancelAsync() =>
        entries.Find(StepRecord.CancelKey) is { HasEnded: true } cancel
            ? WriteStepAsync(cancel with { State = JobState.Cancelled }, null)
            : Task.CompletedTask;

    /// <summary>Writes an entry that only the holder changes, together with the user's transaction.</summary>
    public async Task WriteStepAsync(StepRecord entry, Func<LoomTransaction, Task>? commit)
    {
        entry = entry with { ModRevision = entries.Find(entry.Key)?.ModRevision ?? 0 };
        if (!await WriteAsync(entry, commit: commit).ConfigureAwait(false))
        {
            throw new InvalidOperationException(
                $"The record of the {entry.Subject} has changed meanwhile. Nothing was written."
            );
        }
    }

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
        entry = entry with { Round = held.Record.Round, Worker = held.Record.Worker, WrittenBy = version };
        PutOperation put = steps.Put(entry.Key, entry.ToBytes());
        Compare[] guards = [held.Stands, ModRevision(put.Key) == entry.ModRevision, .. conditions ?? []];
        TransactionResult? last = null;
        async ValueTask<TransactionResult> Send(Transaction own, CancellationToken _)
        {
            last = await SendLeavingReserveAsync(entry, guards, [put, .. more ?? []], own).ConfigureAwait(false);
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
        held.HasProgressed |= entry.HasEnded;
        held.Progressed?.Invoke();
        return true;
    }

    /// <summary>The leases of the step's own puts wait for a full store too, or the finished step would run again.</summary>
    private TimeSpan? PauseBeforeRegrant(LoomException error) =>
        JobRunner.CanBeMended(error) && !held.Token.IsCancellationRequested
            ? IdempotentRetry.AfterRefusal
            : held.PauseBeforeRetry(error);

    /// <summary>
    /// A new entry leaves a tenth of the quota free, so that jobs can still be claimed, ended and undone (J5). Only a step
    /// that has already begun its work may use that reserve.
    /// </summary>
    /// <exception cref="JournalFullException">The call has not begun, and must wait for space.</exception>
    private async ValueTask<TransactionResult> SendLeavingReserveAsync(
        StepRecord entry,
        Compare[] guards,
        Operation[] writes,
        Transaction own
    )
    {
        if (entry.ModRevision == 0 && held.Record.EndsAs is null)
        {
            try
            {
                // The mark takes the place of the condition that the entry is missing, which it implies.
                Compare[] marked = [Backlog.IsGrowth(((PutOperation)writes[0]).Key), guards[0], .. guards.AsSpan(2)];
                TransactionResult result = await SendAsync(entry, marked, writes, own).ConfigureAwait(false);
                held.Worker.IsShortOfSpace = false;
                return result;
            }
            catch (LoomException refusal) when (Backlog.IsNoRoom(refusal))
            {
                held.Worker.IsShortOfSpace = true;
                if (entry is not ({ Attempts: > 0 } or { Progress.IsEmpty: false }))
                {
                    throw new JournalFullException(refusal);
                }
            }
        }

        return await SendAsync(entry, guards, writes, own).ConfigureAwait(false);
    }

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
            catch (LoomException refusal) when (JobRunner.CanBeMended(refusal) && !Backlog.IsNoRoom(refusal))
            {
                await Task.Delay(IdempotentRetry.AfterRefusal, held.Token).ConfigureAwait(false);
            }
        }
    }
}

/// <summary>The store is too full for a further call of a workflow. The job leaves its worker, and tries again later.</summary>
internal sealed class JournalFullException(LoomException refusal) : Exception(refusal.Message, refusal)
{
    public const string WaitsFor = "space in the store";
}
