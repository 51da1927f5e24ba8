using System.Runtime.CompilerServices;

namespace Loom.Jobs;

// Signals are typed messages that wait in a job's data until its workflow takes them (rule J11).
public sealed partial class JobQueue
{
    /// <summary>
    /// The ids of signals are stored and deleted in groups of this size. A job keeps the last two groups, so it knows
    /// the ids of at least this many signals.
    /// </summary>
    private const int IdsInGroup = 1000;

    /// <summary>
    /// Sends a job a message that its workflow reads with <see cref="WorkflowContext.WaitForSignalAsync"/>. Each signal
    /// is delivered once, in the order of sending. One that arrives before its wait is kept.
    /// </summary>
    /// <param name="id">The id of the job.</param>
    /// <param name="signal">
    /// The message. Only a wait for the same type gets it (see <see cref="JobKindAttribute"/>).
    /// </param>
    /// <param name="signalId">
    /// Makes the call safe to repeat: the job ignores a signal with the id of one of its last 1,000. Without it, each
    /// call is a new signal.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    /// <exception cref="LoomException">
    /// SignalRefused, if the job is unknown, has ended, is being undone, or has 1,000 unread signals. Nothing was
    /// applied.
    /// </exception>
    public Task SignalAsync<T>(
        string id,
        T signal,
        string? signalId = null,
        CancellationToken cancellationToken = default
    ) => SendAsync(SignalOf(id, signal, signalId), cancellationToken);

    /// <summary>Sends a job a message without an id, so each call is a new signal.</summary>
    [OverloadResolutionPriority(-1)]
    public Task SignalAsync<T>(string id, T signal, CancellationToken cancellationToken) =>
        SignalAsync(id, signal, signalId: null, cancellationToken);

    /// <summary>
    /// Sends a job a message, and first enqueues that job if it does not exist, is done or was cancelled. If the
    /// workflow returns before it has read the message, it starts again with this payload. Only a cancel drops unread
    /// signals. So one job for each customer can handle all of that customer's messages.
    /// </summary>
    /// <param name="payload">The payload, in case the job must be started.</param>
    /// <param name="options">The options of that job. They must have an <see cref="JobOptions.Id"/>.</param>
    /// <param name="signal">The message.</param>
    /// <param name="signalId">Makes the call safe to repeat: the job ignores a second signal with this id.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    /// <exception cref="LoomException">
    /// SignalRefused, if the job is of another kind, is dead, is being undone, or has 1,000 unread signals. Nothing was
    /// applied.
    /// </exception>
    public Task SignalOrEnqueueAsync<TJob, T>(
        TJob payload,
        JobOptions options,
        T signal,
        string? signalId = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        string id = options.Id
            ?? throw new ArgumentException("The options need an Id. Nothing was written.", nameof(options));
        return SendAsync(SignalOf(id, signal, signalId) with { Start = Prepare(payload, options) }, cancellationToken);
    }

    /// <summary>
    /// Sends a signal to a job as part of a transaction. If <c>SignalAsync</c> would refuse the signal, the whole
    /// commit fails with that error.
    /// </summary>
    public void Signal<T>(LoomTransaction transaction, string id, T signal, string? signalId = null)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        Sending sending = SignalOf(id, signal, signalId);
        _ = PlanAsync(transaction, id, async (job, reader) =>
        {
            RangeResult[] read = await reader
                .RangesAsync(ReadsFor(sending, job), ReadConsistency.Local, default)
                .ConfigureAwait(false);
            return SignalWrites(sending, job, read);
        });
    }

    /// <summary>
    /// Sends a signal whose type is not at hand, for an operator who names its kind and passes its JSON.
    /// </summary>
    internal Task SignalJsonAsync(
        string id,
        string kind,
        ReadOnlyMemory<byte> json,
        string? signalId,
        CancellationToken token
    )
    {
        JobKeys.CheckId(id, nameof(id));
        JobKeys.CheckName(kind, nameof(kind));
        JobKeys.CheckId(signalId ?? "-", nameof(signalId));
        return SendAsync(new Sending(id, kind, json, signalId), token);
    }

    private Sending SignalOf<T>(string id, T signal, string? signalId)
    {
        JobKeys.CheckId(id, nameof(id));
        JobKeys.CheckId(signalId ?? "-", nameof(signalId));
        return new Sending(id, JobKindAttribute.OfSignal<T>(), ToBytes(signal).ToArray(), signalId);
    }

    /// <summary>
    /// Reads the job and writes the signal, and starts over if the job has changed in between. Each sender rewrites the
    /// job's record, so the condition on that record also protects the count and the ids that were read.
    /// </summary>
    private async Task SendAsync(Sending sending, CancellationToken token)
    {
        for (int tries = 0; tries < MaxTries; tries++)
        {
            (StoredJob? job, _, _) = await Reads.JobAsync(sending.JobId, [], token).ConfigureAwait(false);
            Operation[] reads = [.. ReadsFor(sending, job).Select(query => new RangeOperation(query))];
            IEnumerable<OperationResult> read =
                reads.Length == 0 ? [] : (await run(new([], reads, []), token).ConfigureAwait(false)).Results;
            List<Operation> writes = SignalWrites(sending, job, [.. read.Cast<RangeResult>()]);
            Transaction send = new(StoredJob.ConditionsOf(Keys, sending.JobId, job), writes, []);
            if (writes.Count == 0 || (await run(send, token).ConfigureAwait(false)).Succeeded)
            {
                return;
            }
        }

        throw JobErrors.KeepsChanging($"The job {sending.JobId}", MaxTries);
    }

    /// <summary>
    /// Returns the reads that are needed before a signal is sent to a job. The first counts the job's unread signals.
    /// The others look for the signal's id among the last two stored groups of ids, to detect a duplicate.
    /// </summary>
    private RangeQuery[] ReadsFor(Sending sending, StoredJob? job)
    {
        if (job?.Record is not { Signals: > 0 } record)
        {
            return [];
        }

        long group = record.Signals / IdsInGroup;
        long[] groups = sending.SignalId is null ? [] : [group, group - 1];
        IEnumerable<KeyRange> ids = groups.Select(one =>
            KeyRange.Single(Keys.SignalIdsOf(record, one)[sending.SignalId!])
        );
        return [.. ids.Prepend(Keys.SignalsOf(record).All).Select(range => new RangeQuery(range) { CountOnly = true })];
    }

    /// <summary>
    /// Returns the writes that store a signal and wake its job, or start the job if the sender has asked for that. It
    /// returns none if the signal's id is already known.
    /// </summary>
    private List<Operation> SignalWrites(Sending sending, StoredJob? job, RangeResult[] counts)
    {
        if (counts.Skip(1).Any(id => id.TotalCount > 0))
        {
            return [];
        }

        DateTimeOffset now = time.GetUtcNow();
        bool starts =
            sending.Start is not null && job?.Record is null or { State: JobState.Done or JobState.Cancelled };
        if (!starts && WhyRefused(sending, job?.Record.Settled(now), counts) is { } why)
        {
            throw JobErrors.SignalRefused(Name, sending.JobId, sending.Kind, why);
        }

        bool restarts = starts && job?.Record.Kind == sending.Start!.Record.Kind;
        JobRecord record;
        if (!starts)
        {
            record = job!.Record.Woken(now);
        }
        else if (restarts)
        {
            record = sending.Start!.Record.InPlaceOf(job!.Record);
        }
        else
        {
            record = sending.Start!.Record;
        }

        record = record with { HasJournal = true, Signals = record.Signals + 1 };
        List<Operation> writes;
        if (!starts)
        {
            writes = MoveOf(job!, record)!;
        }
        else if (restarts)
        {
            writes = RestartOf(job!, record, sending.Start!.Payload);
        }
        else
        {
            writes = ReplaceOf(sending.Start! with { Record = record }, job)!;
        }

        SignalRecord signal = new()
        {
            Kind = sending.Kind,
            Value = sending.Value,
            SentAt = now,
            Starts = sending.Start is not null,
            Payload = sending.Start?.Payload ?? default,
        };
        writes.Add(new PutOperation(JobKeys.SignalKey(Keys.SignalsOf(record), record.Signals), signal.ToBytes()));
        (long group, long place) = Math.DivRem(record.Signals, IdsInGroup);
        if (sending.SignalId is { } signalId)
        {
            writes.Add(Keys.SignalIdsOf(record, group).Put(signalId));
        }

        if (place == 0 && group >= 2)
        {
            writes.Add(new DeleteOperation(Keys.SignalIdsOf(record, group - 2).All));
        }

        return writes;
    }

    /// <summary>
    /// Returns the writes that start an ended job again. The job drops its old unread signals, but keeps the ids of its
    /// signals.
    /// </summary>
    private List<Operation> RestartOf(StoredJob ended, JobRecord record, ReadOnlyMemory<byte> payload)
    {
        List<Operation> writes = [JobWrites.EnqueueMark, .. MoveOf(ended, record)!];
        if (record.HasPayload)
        {
            writes.Add(Keys.DataOf(record).Put(JobWrites.Payload, payload));
        }

        JobKeys.Family signals = Keys.SignalsOf(record);
        writes.Add(new DeleteOperation(new(JobKeys.SignalKey(signals, 0), JobKeys.SignalKey(signals, record.Signals))));

        return writes;
    }

    private static string? WhyRefused(Sending sending, JobRecord? job, RangeResult[] counts)
    {
        if (job is not { IsOpen: true, EndsAs: null })
        {
            return job switch
            {
                null => "The queue has no such job. Check the id and the queue",
                { State: JobState.Dead } =>
                    "The job is dead, and keeps the signals that it has. Retry it, or remove it",
                _ => "The job has ended, or is being undone",
            };
        }

        if (sending.Start is { } start && start.Record.Kind != job.Kind)
        {
            return $"The job is of the kind '{job.Kind}'. Use another id";
        }

        return counts is [{ TotalCount: >= SignalRecord.MaxUnread }, ..]
            ? $"The job has {SignalRecord.MaxUnread} unread signals. Try again when its workflow has read some"
            : null;
    }

    private sealed record Sending(string JobId, string Kind, ReadOnlyMemory<byte> Value, string? SignalId)
    {
        /// <summary>
        /// The job to enqueue if no job exists that can take the signal. It is null if the signal must be refused in
        /// that case.
        /// </summary>
        public NewJob? Start { get; init; }
    }
}
