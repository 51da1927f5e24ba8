using System.Runtime.CompilerServices;
using Loom.Core.Records;
using Loom.Core.Transactions;

namespace Loom.Jobs;

// Signals are typed messages that wait in a job's data until its workflow takes them (rule J11).
public sealed partial class JobQueue
{
    // Numbers the signals of this process, so that those of one transaction keep their order.
    private static long signalSequence;

    /// <summary>
    /// Sends a job a message that its workflow reads with <see cref="WorkflowContext.WaitForSignalAsync"/>. Each signal
    /// is delivered once, in the order in which the signals were stored. One that arrives before its wait is kept.
    /// Concurrent senders do not conflict.
    /// </summary>
    /// <param name="id">The id of the job.</param>
    /// <param name="signal">
    /// The message. Only a wait for the same type gets it (see <see cref="JobKindAttribute"/>).
    /// </param>
    /// <param name="options">
    /// The key of the wait that the signal is for, and an id that makes the call safe to repeat.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    /// <exception cref="LoomException">
    /// SignalRefused, if the job is unknown, has ended, is being undone, or has too many unread signals. Nothing was
    /// applied.
    /// </exception>
    public Task SignalAsync<T>(
        string id,
        T signal,
        SignalOptions? options = null,
        CancellationToken cancellationToken = default
    ) => SendAsync(SignalOf(id, signal, options), cancellationToken);

    /// <summary>Sends a job a message without a key. Each call is a new signal.</summary>
    [OverloadResolutionPriority(-1)]
    public Task SignalAsync<T>(string id, T signal, CancellationToken cancellationToken) =>
        SignalAsync(id, signal, options: null, cancellationToken);

    /// <summary>
    /// Sends a job a message, and first enqueues that job if it does not exist, is done or was cancelled. If the
    /// workflow returns before it has read the message, it starts again with this payload. Only a cancel drops unread
    /// signals. So one job for each customer can handle all of that customer's messages.
    /// </summary>
    /// <param name="payload">The payload, in case the job must be started.</param>
    /// <param name="options">The options of that job. They must have an <see cref="JobOptions.Id"/>.</param>
    /// <param name="signal">The message.</param>
    /// <param name="signalOptions">
    /// The key of the wait that the signal is for, and an id that makes the call safe to repeat.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    /// <exception cref="LoomException">
    /// SignalRefused, if the job is of another kind, is dead, is being undone, or has too many unread signals. Nothing was
    /// applied.
    /// </exception>
    public Task SignalOrEnqueueAsync<TJob, T>(
        TJob payload,
        JobOptions options,
        T signal,
        SignalOptions? signalOptions = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        string id = options.Id
            ?? throw new ArgumentException("The options need an Id. Nothing was written.", nameof(options));
        return SendAsync(
            SignalOf(id, signal, signalOptions) with
            {
                Start = Prepare(payload, options),
            },
            cancellationToken
        );
    }

    /// <summary>
    /// Deletes the signal for which a job is parked, because its workflow cannot read it. The job then goes on as after a
    /// retry. Its wait takes the next signal that was sent before its timeout, or times out if that has passed. So send the
    /// corrected signal first.
    /// </summary>
    /// <param name="id">The id of the job.</param>
    /// <param name="signalName">The name that the job's error gives to the signal.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    /// <returns>False if the job is unknown, or is not parked for this signal. Nothing has changed then.</returns>
    public async Task<bool> DropSignalAsync(string id, string signalName, CancellationToken cancellationToken = default)
    {
        JobKeys.CheckId(id, nameof(id));
        ArgumentNullException.ThrowIfNull(signalName);
        if (
            (await ReadJobAsync(id, cancellationToken).ConfigureAwait(false))?.Record is not { } seen
            || !IsHeldUp(seen)
        )
        {
            return false;
        }

        // A job that was restarted also reads the signals that its earlier starts have taken.
        List<Operation> deletes = [Keys.SignalsOf(seen).Delete(signalName)];
        KeyRange earlier = Keys.TakenSignalsOf(seen).PartsBefore(seen.Restarts);
        if (seen.Restarts > 0)
        {
            deletes.AddRange(
                from copy in await Reads.AllAsync(earlier, cancellationToken).ConfigureAwait(false)
                where SignalRecord.Read(copy).Name == signalName
                select new DeleteOperation(KeyRange.Single(copy.Key))
            );
        }

        return await ChangeAsync(id, Drop, cancellationToken).ConfigureAwait(false);

        bool IsHeldUp(JobRecord job) =>
            job is { IsParked: true, IsInDoubt: false }
            && job.Unread!.Contains(SignalRecord.LabelOf(signalName), StringComparison.Ordinal);

        List<Operation>? Drop(StoredJob? job) =>
            job?.Record is { } record
            && IsHeldUp(record)
            && (record.Nonce, record.Restarts) == (seen.Nonce, seen.Restarts)
                ? [.. MoveOf(job, record with { DueAt = null, Round = record.Round + 1 })!, .. deletes]
                : null;
    }

    /// <summary>Implements <see cref="LoomTransactionJobExtensions.Signal"/>.</summary>
    internal void Signal<T>(LoomTransaction transaction, string id, T signal, SignalOptions? options = null)
    {
        RequireSameStore(transaction);
        Sending sending = SignalOf(id, signal, options);
        _ = transaction.PlanAsync(
            async reader =>
            {
                List<Operation> writes = await TryAppendAsync(sending, reader).ConfigureAwait(false)
                    ?? await PlanSignalAsync(sending, reader).ConfigureAwait(false);
                return new NestedOperation(new([], writes, []));
            },
            () => PlacesOf(sending.JobId)
        );
    }

    /// <summary>
    /// Sends a signal whose type is not at hand, for an operator who names its kind and passes its JSON.
    /// </summary>
    internal Task SignalJsonAsync(
        string id,
        string kind,
        ReadOnlyMemory<byte> json,
        SignalOptions? options,
        CancellationToken token
    )
    {
        JobKeys.CheckName(kind, nameof(kind));
        return SendAsync(SignalOf(id, kind, json, options), token);
    }

    private Sending SignalOf<T>(string id, T signal, SignalOptions? options) =>
        SignalOf(id, JobKindAttribute.OfSignal<T>(store?.JsonOptions), ToBytes(signal).ToArray(), options);

    private static Sending SignalOf(string id, string kind, ReadOnlyMemory<byte> value, SignalOptions? options)
    {
        JobKeys.CheckId(id, nameof(id));
        JobKeys.CheckId(options?.DeduplicationId ?? "-", nameof(SignalOptions.DeduplicationId));
        return new Sending(id, SignalAddress.Of(kind, options?.Key), value, options?.DeduplicationId);
    }

    /// <summary>
    /// Reads the job and writes the signal. It starts over only if the job's mailbox has opened, closed or filled up in
    /// between, or if a job that has no mailbox yet has changed.
    /// </summary>
    private async Task SendAsync(Sending sending, CancellationToken token)
    {
        for (int tries = 0; tries < MaxTries; tries++)
        {
            StoredJob? job = await ReadJobAsync(sending.JobId, token).ConfigureAwait(false);
            SignalAppend? append = await ReadMailboxAsync(sending, job, ReadAsync).ConfigureAwait(false);
            if (append is { IsDuplicate: true })
            {
                return;
            }

            Transaction send = CanAppend(sending, job, append?.Unread)
                ? new(append!.Guards(pending: 0), [.. append.Writes(RecordOf(sending)), WakeAtOnce(job!)], [])
                : new(StoredJob.ConditionsOf(Keys, sending.JobId, job), SignalWrites(sending, job, append), []);
            if ((await run(send, token).ConfigureAwait(false)).Succeeded)
            {
                return;
            }
        }

        throw JobErrors.KeepsChanging($"The job {sending.JobId}", MaxTries);

        async ValueTask<RangeResult[]> ReadAsync(RangeQuery[] queries)
        {
            Transaction reads = new([], [.. queries.Select(query => new RangeOperation(query))], []);
            return [.. (await run(reads, token).ConfigureAwait(false)).Results.Cast<RangeResult>()];
        }
    }

    /// <summary>
    /// Plans a signal as an append within the caller's transaction, which then depends neither on the job's record nor
    /// on other senders. Returns null if the signal needs more than an append, or must not be written.
    /// </summary>
    private async ValueTask<List<Operation>?> TryAppendAsync(Sending sending, Reader reader)
    {
        Reader stored = reader.Unprotected();
        StoredJob? job = await ReadJobAsync(stored, sending.JobId).ConfigureAwait(false);
        if (await ReadMailboxAsync(sending, job, stored).ConfigureAwait(false) is not { IsDuplicate: false } append)
        {
            return null;
        }

        lock (reader.Transaction!.Gate)
        {
            // An unprotected read does not show what this transaction has written, such as a cancel of the job.
            bool isOutdated = append
                .IdKeys.Append(job!.Key)
                .Any(key => OwnWrites.Within(KeyRange.Single(key), reader.At!) is not []);
            int pending = OwnWrites.Within(append.Signals.All, reader.At!).Length;
            if (isOutdated || !CanAppend(sending, job, append.Unread + pending))
            {
                return null;
            }

            reader.Transaction.ThrowIfEnded();
            append.Guards(pending).ForEach(reader.Transaction.Set.Require);
        }

        return [.. append.Writes(RecordOf(sending)), WakeKeyOf(job)];
    }

    /// <summary>Plans a signal with ordinary reads, so the caller's transaction runs again if the job changes.</summary>
    private async ValueTask<List<Operation>> PlanSignalAsync(Sending sending, Reader reader)
    {
        StoredJob? job = await ReadJobAsync(reader, sending.JobId).ConfigureAwait(false);
        SignalAppend? append = await ReadMailboxAsync(sending, job, reader).ConfigureAwait(false);
        return append is { IsDuplicate: true } ? [] : SignalWrites(sending, job, append);
    }

    private ValueTask<SignalAppend?> ReadMailboxAsync(Sending sending, StoredJob? job, Reader reader) =>
        ReadMailboxAsync(sending, job, queries => reader.RangesAsync(queries, ReadConsistency.Local, default));

    private async ValueTask<SignalAppend?> ReadMailboxAsync(
        Sending sending,
        StoredJob? job,
        Func<RangeQuery[], ValueTask<RangeResult[]>> read
    )
    {
        if (job is null)
        {
            return null;
        }

        SignalAppend append = new(Keys, job.Record, sending.DeduplicationId, sending.MaxUnread);
        await append.ReadAsync(read).ConfigureAwait(false);
        return append;
    }

    private bool CanAppend(Sending sending, StoredJob? job, long? unread) =>
        job is { Record.IsMailboxOpen: true }
        && WhyRefused(sending, job.Record.Settled(time.GetUtcNow()), unread) is null;

    /// <summary>
    /// Returns the put that tells the workers of a new signal. It stays until the job has left its worker, so a job that
    /// is being suspended just now is woken again (rule J6).
    /// </summary>
    private PutOperation WakeKeyOf(StoredJob job) => Keys.Wake.Put($"{job.Id}\t{JobKeys.ChildSeparator}signal");

    /// <summary>
    /// Returns an operation that wakes a waiting job itself if the job is still as it was read, which saves the workers a
    /// commit. Otherwise the operation leaves a wake key.
    /// </summary>
    private Operation WakeAtOnce(StoredJob job)
    {
        if (job.State == JobState.Running)
        {
            return WakeKeyOf(job);
        }

        JobRecord woken = job.Record.Woken(time.GetUtcNow());
        List<Operation> wake = ReferenceEquals(woken, job.Record) ? [] : MoveOf(job, woken)!;
        return new NestedOperation(new([job.Unchanged], wake, [WakeKeyOf(job)]));
    }

    /// <summary>
    /// Returns the writes that open a job's mailbox and store a signal in it, or start the job if the sender has asked
    /// for that. They need the condition that the job is unchanged.
    /// </summary>
    private List<Operation> SignalWrites(Sending sending, StoredJob? job, SignalAppend? append)
    {
        if (sending.Start is not null && job?.Record is null or { State: JobState.Done or JobState.Cancelled })
        {
            return job?.Record.Kind == sending.Start.Record.Kind
                ? RestartOf(sending, job!, append!)
                : StartOf(sending, job);
        }

        DateTimeOffset now = time.GetUtcNow();
        if (WhyRefused(sending, job?.Record.Settled(now), append?.Unread) is { } why)
        {
            throw JobErrors.SignalRefused(Name, sending.JobId, sending.Address.Name, why);
        }

        List<Operation> writes = MoveOf(job!, job!.Record.Woken(now).WithMailbox())!;
        writes.AddRange(append!.Writes(RecordOf(sending)));
        if (job.State == JobState.Running)
        {
            writes.Add(WakeKeyOf(job));
        }

        return writes;
    }

    /// <summary>Returns the writes that enqueue a new job with its first signal.</summary>
    private List<Operation> StartOf(Sending sending, StoredJob? ended)
    {
        NewJob job = sending.Start! with { Record = sending.Start.Record.WithMailbox() };
        SignalAppend append = new(Keys, job.Record, sending.DeduplicationId, sending.MaxUnread);
        return [.. ReplaceOf(job, ended)!, .. append.Writes(RecordOf(sending))];
    }

    /// <summary>
    /// Returns the writes that start an ended job again with a signal. The job drops its old signals, but keeps their ids.
    /// </summary>
    private List<Operation> RestartOf(Sending sending, StoredJob ended, SignalAppend append)
    {
        JobRecord record = sending.Start!.Record.InPlaceOf(ended.Record).WithMailbox();
        List<Operation> writes = [JobWrites.EnqueueMark, .. MoveOf(ended, record)!];
        if (record.HasPayload)
        {
            writes.Add(Keys.DataOf(record).Put(JobWrites.Payload, sending.Start.Payload));
        }

        writes.Add(new DeleteOperation(Keys.TakenSignalsOf(record).All));
        writes.AddRange(LastWrites.Of([new DeleteOperation(append.Signals.All), .. append.Writes(RecordOf(sending))]));
        return writes;
    }

    private SignalRecord RecordOf(Sending sending) =>
        new()
        {
            Name = sending.Start is null ? sending.Name : SignalRecord.StartingPrefix + sending.Name,
            Address = sending.Address,
            Value = sending.Value,
            SentAt = time.GetUtcNow(),
            Payload = sending.Start?.Payload ?? default,
        };

    private static string? WhyRefused(Sending sending, JobRecord? job, long? unread)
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

        return unread >= sending.MaxUnread
            ? $"The job has {unread} unread signals, and no room for another of this size. Try again when its workflow has read some"
            : null;
    }

    private sealed record Sending(
        string JobId,
        SignalAddress Address,
        ReadOnlyMemory<byte> Value,
        string? DeduplicationId
    )
    {
        public int MaxUnread => SignalRecord.MaxUnread(Value.Length + (Start?.Payload.Length ?? 0));

        /// <summary>
        /// The job to enqueue if no job exists that can take the signal. It is null if the signal must be refused in
        /// that case.
        /// </summary>
        public NewJob? Start { get; init; }

        public string Name { get; } = $"{Interlocked.Increment(ref signalSequence):x12}{Random.Shared.NextInt64():x16}";
    }
}
