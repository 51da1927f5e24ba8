using Loom.Store.Records;

namespace Loom.Jobs;

// Signals, and the two ways to change one job: by itself, and in the caller's transaction.
public sealed partial class JobQueue
{
    // A change is tried again only when the job has changed between its read and its write.
    private const int MaxTries = 100;

    /// <summary>
    /// Sends a job the value that it awaits with <see cref="JobContext.WaitForSignalAsync"/>. A signal that arrives
    /// before the wait is kept. Sending the same value again does nothing, so the call is safe to repeat.
    /// </summary>
    /// <param name="id">The id of the job.</param>
    /// <param name="name">
    /// The name of the signal. Each name takes one value, unless the last worker could not read that value.
    /// </param>
    /// <param name="value">The value, which is stored as JSON or as bytes.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    /// <exception cref="LoomException">
    /// SignalRefused: the job is unknown or has ended, the signal already has another value, or its wait has timed out.
    /// Nothing was applied.
    /// </exception>
    public async Task SignalAsync<T>(string id, string name, T value, CancellationToken cancellationToken = default)
    {
        byte[] bytes = SignalOf(id, name, value);
        for (int tries = 0; tries < MaxTries; tries++)
        {
            (StoredJob? job, _, _) = await Reads.JobAsync(id, [], cancellationToken).ConfigureAwait(false);
            byte[] key = SignalKey(id, name, job);
            KeyValue? sent = (
                await JobReads.RangeAsync(run, KeyRange.Single(key), cancellationToken).ConfigureAwait(false)
            ).KeyValues.SingleOrDefault();
            Transaction send = new(
                [job!.Unchanged, Conditions.ModRevision(key) == (sent?.ModRevision ?? default)],
                SignalWrites(job, name, sent, bytes),
                []
            );
            if (send.Success.Count == 0 || (await run(send, cancellationToken).ConfigureAwait(false)).Succeeded)
            {
                return;
            }
        }

        throw JobErrors.KeepsChanging($"The job {id}", MaxTries);
    }

    /// <summary>
    /// Sends a signal to a job as part of a transaction. If <see cref="SignalAsync"/> would refuse the signal, the
    /// whole commit fails with that error.
    /// </summary>
    public void Signal<T>(LoomTransaction transaction, string id, string name, T value)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        byte[] bytes = SignalOf(id, name, value);
        _ = PlanAsync(transaction, id, async (job, reader) =>
            SignalWrites(job!, name, await reader.GetAsync(SignalKey(id, name, job)).ConfigureAwait(false), bytes)
        );
    }

    /// <summary>False: the function has returned null, and nothing was written.</summary>
    internal Task<bool> ChangeAsync(string id, Func<JobRecord, JobRecord?> change, CancellationToken token) =>
        ChangeAsync(id, job => job is null ? null : MoveOf(job, change(job.Record)), token);

    private async Task<bool> ChangeAsync(string id, Func<StoredJob?, List<Operation>?> change, CancellationToken token)
    {
        JobKeys.CheckId(id, nameof(id));
        for (int tries = 0; tries < MaxTries; tries++)
        {
            (StoredJob? job, _, _) = await Reads.JobAsync(id, [], token).ConfigureAwait(false);
            if (change(job) is not { } writes)
            {
                return false;
            }

            if (
                (
                    await run(new(StoredJob.ConditionsOf(Keys, id, job), writes, []), token).ConfigureAwait(false)
                ).Succeeded
            )
            {
                return true;
            }
        }

        throw JobErrors.KeepsChanging($"The job {id}", MaxTries);
    }

    /// <summary>The transaction reads the job, so it runs again if the job changes before the commit.</summary>
    private Task PlanAsync(
        LoomTransaction transaction,
        string id,
        Func<StoredJob?, Reader, ValueTask<List<Operation>>> change
    ) =>
        transaction.PlanAsync(async reader =>
        {
            KeyValue?[] pairs = await reader
                .GetManyAsync(Keys.FoldersOf(id).Select(folder => folder[id]))
                .ConfigureAwait(false);
            return new NestedOperation(
                new([], await change(StoredJob.Of(Keys, id, pairs), reader).ConfigureAwait(false), [])
            );
        });

    private List<Operation>? MoveOf(StoredJob job, JobRecord? next) =>
        next is null ? null : JobWrites.Move(Keys, job.Id, job, next, time.GetUtcNow());

    private byte[] SignalOf<T>(string id, string name, T value)
    {
        JobKeys.CheckId(id, nameof(id));
        JobKeys.CheckNewId(name, nameof(name));
        return ToBytes(value).ToArray();
    }

    private byte[] SignalKey(string id, string name, StoredJob? job) =>
        Keys.StepsOf(
            job?.Record
                ?? throw JobErrors.SignalRefused(
                    Name,
                    id,
                    name,
                    "The queue has no such job. Check the id and the queue"
                )
        )[StepRecord.KeyOf(JobStepKind.Signal, name)];

    /// <summary>The signal and its wait share one key, so either the value or the timeout comes first (J11).</summary>
    private List<Operation> SignalWrites(StoredJob job, string name, KeyValue? stored, byte[] value)
    {
        (DateTimeOffset now, string key) = (time.GetUtcNow(), StepRecord.KeyOf(JobStepKind.Signal, name));
        StepRecord? wait = stored is null ? null : StepRecord.Read(key, stored);
        if (wait is { State: JobState.Done } && wait.Result.Span.SequenceEqual(value))
        {
            return [];
        }

        bool replaces = job.Record.UnreadSignal == name;
        string? wrong =
            wait is { State: JobState.Done } && !replaces ? "It has another value, and the first one stands"
            : job.Record.Settled(now) is not { IsOpen: true, EndsAs: null } ? "The job has ended, or is being undone"
            : wait?.DueAt <= now || (wait is { State: JobState.Dead } && !wait.IsRetried(job.Record))
                ? "Its wait has timed out"
            : null;
        StepRecord signal = new()
        {
            State = JobState.Done,
            StartedAt = wait?.StartedAt ?? now,
            After = wait?.After ?? default,
            EndedAt = now,
            Result = value,
        };
        return wrong is not null
            ? throw JobErrors.SignalRefused(Name, job.Id, name, wrong)
            :
            [
                .. MoveOf(
                    job,
                    job.Record.Woken(now) with
                    {
                        HasJournal = true,
                        Round = job.Record.Round + (replaces ? 1 : 0),
                        UnreadSignal = replaces ? null : job.Record.UnreadSignal,
                    }
                )!,
                Keys.StepsOf(job.Record).Put(key, signal.ToBytes()),
            ];
    }
}
