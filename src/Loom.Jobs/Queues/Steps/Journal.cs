using Loom.Core.Model;
using Loom.Core.Records;
using static Loom.LowLevel.Conditions;

namespace Loom.Jobs;

/// <summary>Reads and writes the journal of a workflow, for the worker that holds its job.</summary>
/// <remarks>
/// <para>A replay trusts the journal, so an entry must never be written twice or by a worker that has lost the job. And
/// calls that run in parallel finish in any order, while each replay must see them in the same one. These invariants
/// ensure both:</para>
/// <list type="bullet">
/// <item>Each write has the conditions that the claim still exists, and that its entry is unchanged. So it can be
/// retried after a lost response, and is applied at most once (rule J11).</item>
/// <item>A call that ends gets its position in the order of delivery before its entry is written. Until that write is
/// over, <see cref="FirstWriting"/> holds back all later results. So this run sees the same order as each replay
/// (rule J12).</item>
/// <item>A new entry leaves a tenth of the quota free, unless its step has already run or its job is stopped
/// (rule J5).</item>
/// </list>
/// </remarks>
internal sealed class Journal(HeldJob held, StepEntries entries, int version)
{
    private readonly JobKeys.Folder steps = held.Keys.StepsOf(held.Record);

    // The positions of the results that are being written. No later result may be delivered before them (rule J12).
    private readonly SortedSet<StepOrder> writing = [];
    private readonly Lock gate = new();
    private int sequence;

    public StepEntries Entries => entries;

    /// <summary>
    /// Whether the store was recently too full for a new entry, of this job or of another in this worker. Each step
    /// must then be recorded before it runs, so that the refusal comes before the work is done (rule J5).
    /// </summary>
    public bool IsShortOfSpace => held.Worker.IsShortOfSpace || held.Waited.WaitsFor == JournalFullException.WaitsFor;

    /// <summary>
    /// The position, in the order of a workflow's results, of the first one that is still being written to the store,
    /// or null if none is. The workflow may receive only results before it.
    /// </summary>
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

    /// <summary>Whether the job has changed since the journal was last read, so that it must be read again.</summary>
    public bool IsStale => Entries.Revision < held.ChangedAt;

    /// <summary>
    /// While the end of a child is held back (<see cref="Replay.HeldBack"/>), a position just before it, after which
    /// the ends of waits are placed. Otherwise it is null.
    /// </summary>
    public StepOrder? WaitsEndAfter { get; set; }

    public string ChildId(string name) => held.Id + JobKeys.ChildSeparator + name;

    /// <summary>
    /// Throws if a recorded child is in another queue, and the workflow's code does not call that kind there. A user who may
    /// enqueue here could have forged the entry, so it alone is no reason to enqueue elsewhere (rule J15).
    /// </summary>
    public void RequireCalled(StepRecord child, StepCall? call)
    {
        string? kind = child.ChildRecord().Kind;
        bool isCalled = call?.Child is var (queue, job) && queue == child.Queue && job.Record.Kind == kind;
        if (!isCalled && child.Queue != held.Keys.Queue)
        {
            throw new WorkflowFaultException(
                $"The journal has the {child.Subject} as a '{kind}' in the queue {child.Queue}, but the workflow does not call it so. Nothing was enqueued. Deploy a version that does, or end the job by force without its undos."
            );
        }
    }

    public JobKeys KeysOf(StepRecord child) => child.Queue == held.Keys.Queue ? held.Keys : new(child.Queue!);

    /// <summary>
    /// Returns whether the job's journal already shows the step or undo in <paramref name="begun"/> as running, so that
    /// the start of this attempt need not be written.
    /// </summary>
    public bool Shows(StepRecord begun) =>
        entries.Find(begun.Key) is { DueAt: null } shown && shown.State == begun.State && shown.Undo == begun.Undo;

    /// <summary>
    /// Returns the journal entry to write for a step, a wait or a child that ends now: as done, or as failed for good
    /// if there is an <paramref name="error"/>. It reserves a position in the order in which the workflow receives
    /// results, until the caller calls <see cref="Release"/>.
    /// </summary>
    public StepRecord Ended(StepCall call, StepRecord entry, string? error)
    {
        lock (gate)
        {
            StepOrder? early = call.HasEffects || call.IsBookkeeping ? null : WaitsEndAfter;
            sequence = Math.Max(sequence, early?.Sequence ?? 0) + 1;
            call.Writing ??= new StepOrder(early?.Revision ?? entries.Revision, sequence);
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

    /// <summary>
    /// Records that the workflow receives the cancel of its job at this point, after all results so far. No other write
    /// may be in flight.
    /// </summary>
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

    /// <summary>Writes entries as <see cref="WriteStepAsync"/> does, many at once.</summary>
    public async Task WriteAllAsync(StepRecord[] changed)
    {
        foreach (StepRecord[] some in changed.Chunk(SharedEntries.MostInEntry))
        {
            await Task.WhenAll(some.Select(entry => WriteStepAsync(entry, null))).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Returns the entry with which an attempt has ended, as a worker that has lost the job must write it. A new end
    /// gets no position, so the revision of that write becomes its position.
    /// </summary>
    public StepRecord AsLate(StepRecord entry)
    {
        StepRecord? stored = entries.Find(entry.Key);
        return Stamped(entry) with
        {
            ModRevision = stored?.ModRevision ?? 0,
            Order =
                stored is null or { State: JobState.Waiting } || entry.Order != stored.Order ? default : entry.Order,
        };
    }

    /// <summary>
    /// Records that the job dies because of this call's <see cref="StepCall.Problem"/>, so that a skip applies to this
    /// call and to no other. Returns the outcome for the job.
    /// </summary>
    public async Task<RunEnd> ReportAsync(StepCall call)
    {
        StepRecord entry = call.NewEntry(version, held.Store.Time.GetUtcNow()) with
        {
            Kind = call.IsBookkeeping ? call.Kind : JobStepKind.CleanUp,
            Key = call.ReportKey,
            Error = JobRecord.Cut(call.Problem!),
        };
        await WriteStepAsync(entry, null).ConfigureAwait(false);
        return RunEnd.UndoFailed(call.Problem!);
    }

    /// <summary>Returns whether the job has died because of this entry, and a caller has then asked to skip it.</summary>
    public bool IsSkipped(StepRecord? entry) =>
        entry is { IsBookkeeping: true, State: JobState.Waiting } && entry.Round + 1 == held.Record.SkipsUndoBefore;

    /// <summary>
    /// Writes the journal entry of a step, which only this worker changes, together with the application's own writes
    /// if there are any. It throws if the stored entry has changed meanwhile.
    /// </summary>
    public async Task WriteStepAsync(StepRecord entry, Func<LoomTransaction, Task>? commit)
    {
        long stored = entries.Find(entry.Key)?.ModRevision ?? 0;
        if (entry.ModRevision != stored)
        {
            entry = entry with { ModRevision = stored };
        }

        if (!await WriteAsync(entry, commit: commit).ConfigureAwait(false))
        {
            throw new InvalidOperationException(
                $"The record of the {entry.Subject} has changed meanwhile. Nothing was written."
            );
        }
    }

    public ValueTask ReadAsync() => held.RepeatAsync(() => held.Reads.StepsAsync(held.Record, Entries, held.Token));

    /// <summary>
    /// Enqueues a child job, and writes its entry to the parent's journal in the same transaction. This is used when
    /// the workflow first calls the child, for a retry, and for the child's undo.
    /// </summary>
    /// <exception cref="InvalidOperationException">A child of another parent has the same id.</exception>
    public async Task EnqueueAsync(StepRecord entry, JobRecord child, IEnumerable<Operation> more)
    {
        if (!ParentLink.Names(child, held.Keys, held.Record) || !child.Next.IsEmpty)
        {
            throw StepRecord.Lost(entry.Key);
        }

        JobKeys keys = KeysOf(entry);
        string id = ChildId(entry.Name);
        List<Operation> writes = JobWrites.Move(keys, id, null, child, held.Store.Time.GetUtcNow());
        bool isWritten = await WriteAsync(
                entry with
                {
                    // The record for an undo is cancelled and has no order key. A later retry must not start from it,
                    // so the entry keeps the earlier record.
                    Child = entry.State == JobState.Waiting ? child.ToBytes() : entry.Child,
                    Begun = Entries.Revision,
                    CalledAt = entry.State == JobState.Waiting ? Entries.Revision : entry.CalledAt,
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

    /// <summary>Writes an entry of the journal, and adds it to <see cref="Entries"/>.</summary>
    /// <param name="entry">
    /// The new entry. Its <see cref="StepRecord.ModRevision"/> must be that of the entry that it replaces, or 0.
    /// </param>
    /// <param name="conditions">Further conditions of the write.</param>
    /// <param name="more">Further writes of the job, for the same transaction.</param>
    /// <param name="commit">Adds the application's own reads and writes to the transaction.</param>
    /// <returns>
    /// False if a condition did not hold or the entry has changed. The journal in memory is then out of date.
    /// </returns>
    public async Task<bool> WriteAsync(
        StepRecord entry,
        Compare[]? conditions = null,
        Operation[]? more = null,
        Func<LoomTransaction, Task>? commit = null
    )
    {
        entry = Stamped(entry);
        PutOperation put = steps.Put(entry.Key, entry.ToBytes());
        Compare[] guards = [held.Stands, ModRevision(put.Key) == entry.ModRevision, .. conditions ?? []];
        Operation[] writes = [put, .. more ?? []];
        TransactionResult? last = null;
        async ValueTask<TransactionResult> Send(Transaction own, CancellationToken _)
        {
            last = await SendLeavingReserveAsync(entry, guards, writes, own).ConfigureAwait(false);
            return last;
        }

        held.WroteSteps = true;
        if (commit is null)
        {
            last = await SendLeavingReserveAsync(entry, guards, writes, HeldJob.Nothing).ConfigureAwait(false);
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
        return true;
    }

    private StepRecord Stamped(StepRecord entry) =>
        entry with
        {
            Round = held.Record.Round,
            Worker = held.Record.Worker,
            WrittenBy = version,
            VersionAnswers = entries.VersionAnswers.Text,
        };

    /// <summary>
    /// Returns how long to wait before retrying the grant of a lease that a step's own puts need for their time to
    /// live, or null to give up. It also waits for a full store, because the finished step would otherwise run again.
    /// </summary>
    private TimeSpan? PauseBeforeRegrant(LoomException error) =>
        JobRunner.CanBeMended(error) && !held.Token.IsCancellationRequested
            ? IdempotentRetry.AfterRefusal
            : held.PauseBeforeRetry(error);

    /// <summary>
    /// Sends the write of a journal entry. A new entry must leave a tenth of the storage quota free, so that jobs can
    /// still be claimed, ended and undone (rule J5). Only a step that has already done work, and a job that is stopped,
    /// may use that reserve.
    /// </summary>
    /// <exception cref="JournalFullException">The call has not started, and must wait for space.</exception>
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
                TransactionResult result = await SendAsync(entry, guards, writes, own, BacklogRole.Growth)
                    .ConfigureAwait(false);
                held.Worker.IsShortOfSpace = false;
                return result;
            }
            catch (LoomException refusal) when (refusal.Code == LoomErrorCode.BacklogFull)
            {
                held.Worker.IsShortOfSpace = true;
                if (
                    entry
                    is not (
                        { Attempts: > 0, HasEnded: true }
                        or { Attempts: > 0, DueAt: not null }
                        or { Progress.IsEmpty: false }
                    )
                )
                {
                    throw new JournalFullException(refusal);
                }
            }
        }

        return await SendAsync(entry, guards, writes, own, BacklogRole.Worker).ConfigureAwait(false);
    }

    /// <summary>
    /// Sends the write of a journal entry until its outcome is known. The step has done its work by now, so this waits
    /// while the store is full, and no token cancels a try. If a condition in <paramref name="guards"/> may have
    /// failed, it reads the entry to see whether an earlier try has stored it.
    /// </summary>
    private async ValueTask<TransactionResult> SendAsync(
        StepRecord entry,
        Compare[] guards,
        Operation[] writes,
        Transaction own,
        BacklogRole role
    )
    {
        while (true)
        {
            try
            {
                (TransactionResult? result, bool inDoubt) = await held.SendAsync(guards, writes, own, role, default)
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
            catch (LoomException refusal)
                when (JobRunner.CanBeMended(refusal) && refusal.Code != LoomErrorCode.BacklogFull)
            {
                await Task.Delay(IdempotentRetry.AfterRefusal, held.Token).ConfigureAwait(false);
            }
        }
    }
}

/// <summary>
/// Thrown if the store is too full for a further call of a workflow. The job is suspended, and tries again later.
/// </summary>
internal sealed class JournalFullException(LoomException refusal) : Exception(refusal.Message, refusal)
{
    public const string WaitsFor = "space in the store";
}
