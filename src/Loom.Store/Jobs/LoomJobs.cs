using System.Runtime.CompilerServices;
using Loom.Store.Jobs;

namespace Loom.Store;

/// <summary>
/// A queue of jobs in the store, with its workers. Jobs outlive the server and the datacenter that run them: another
/// worker takes them over, and goes on from their last progress. Safe from any thread; it owns nothing.
/// </summary>
/// <remarks>
/// Durability: a change that returned is flushed on a majority of voters. Reads are linearizable.
/// Errors: <see cref="LoomException"/>.
/// </remarks>
public sealed partial class LoomJobs
{
    // A change is tried again only when a worker began or ended the job between its read and its write.
    private const int MaxTries = 100;

    private readonly TransactionRunner run;
    private readonly TimeProvider time;

    // Null where Loom's own tools reach the queue through transactions alone.
    private readonly ILoomStore? store;

    /// <summary>The queue of this name. Every server that uses the name uses the same queue. It writes nothing yet.</summary>
    /// <param name="store">The store.</param>
    /// <param name="queue">The queue's name: 1 to 200 characters, without '/'.</param>
    public LoomJobs(ILoomStore store, string queue)
        : this(RunnerOf(store), queue, store.Time) => this.store = store;

    /// <summary>A queue that is reached through transactions. It writes nothing yet.</summary>
    /// <param name="run">Runs the transactions.</param>
    /// <param name="queue">The queue's name: 1 to 200 characters, without '/'.</param>
    /// <param name="time">The wall clock for delays and schedules. Default: the system's.</param>
    internal LoomJobs(TransactionRunner run, string queue, TimeProvider? time = null)
    {
        ArgumentNullException.ThrowIfNull(run);
        this.run = run;
        this.time = time ?? TimeProvider.System;
        Keys = new JobKeys(queue);
        Reads = new JobReads(run, Keys);
    }

    /// <summary>The queue's name. Its keys begin with <c>loom/jobs/NAME/</c>.</summary>
    public string Name => Keys.Queue;

    internal JobKeys Keys { get; }

    internal JobReads Reads { get; }

    /// <summary>The names of all queues that hold a job or a schedule.</summary>
    public static ValueTask<IReadOnlyList<string>> NamesAsync(
        ILoomStore store,
        CancellationToken cancellationToken = default
    ) => NamesAsync(RunnerOf(store), cancellationToken);

    internal static ValueTask<IReadOnlyList<string>> NamesAsync(
        TransactionRunner run,
        CancellationToken cancellationToken = default
    ) => JobReads.QueuesAsync(run, cancellationToken);

    /// <summary>
    /// Adds a job to a transaction, so that the job and the transaction's data appear together or not at all.
    /// </summary>
    /// <param name="transaction">The job takes one operation of the branch that is being built, and nests up to four.</param>
    /// <param name="payload">What the worker gets. It counts towards the size limit of the request.</param>
    /// <param name="options">Key, delay, priority and attempts.</param>
    /// <returns>
    /// The job's id. Whether a job with a key was added stands in the <see cref="TransactionResult"/> of its operation.
    /// </returns>
    public string Enqueue(TransactionBuilder transaction, ReadOnlyMemory<byte> payload, JobOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        options ??= JobOptions.Default;
        options.Check();
        DateTimeOffset now = time.GetUtcNow();
        string id = options.Key ?? Guid.CreateVersion7().ToString("N");
        JobKeys.CheckId(id, nameof(options));
        JobRecord record = new()
        {
            Priority = options.Priority,
            MaxAttempts = options.MaxAttempts,
            CreatedAt = now,

            // A job without a delay is due on every clock, however far the clocks are apart.
            DueAt = options.Delay > TimeSpan.Zero ? now + options.Delay : null,
        };
        transaction.Add(
            options.Key is null
                ? JobWrites.Enqueue(Keys, id, record, payload)
                : JobWrites.EnqueueKeyed(Keys, id, record, payload)
        );
        return id;
    }

    /// <summary>Enqueues a job by itself, and says whether its key was free.</summary>
    /// <exception cref="LoomException">NoSpace: the data has reached four fifths of the quota. Workers go on.</exception>
    public async ValueTask<EnqueueResult> EnqueueAsync(
        ReadOnlyMemory<byte> payload,
        JobOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        TransactionBuilder transaction = new();
        string id = Enqueue(transaction, payload, options);

        // Not nested: the branch of the whole transaction survives a retry, and its results do not (P2).
        Transaction enqueue = ((NestedOperation)transaction.Build().Success[0]).Transaction;
        TransactionResult result = await run(enqueue, cancellationToken).ConfigureAwait(false);
        return new EnqueueResult { Id = id, WasAdded = result.Succeeded };
    }

    /// <summary>Enqueues a job by itself, with the default options.</summary>
    [OverloadResolutionPriority(-1)]
    public ValueTask<EnqueueResult> EnqueueAsync(ReadOnlyMemory<byte> payload, CancellationToken cancellationToken) =>
        EnqueueAsync(payload, options: null, cancellationToken);

    /// <summary>A job with its payload and progress. Null: the queue does not know it, or not any more.</summary>
    public async ValueTask<JobDetails?> GetAsync(string id, CancellationToken cancellationToken = default)
    {
        JobKeys.CheckId(id, nameof(id));
        (StoredJob? job, KeyValue?[] data) = await Reads
            .JobAsync(id, [Keys.Payload.Get(id), Keys.Progress.Get(id)], cancellationToken)
            .ConfigureAwait(false);
        return job is null
            ? null
            : new JobDetails(
                job.Record.ToInfo(Name, id, job.State),
                data[0]?.Value ?? default,
                data[1]?.Value ?? default
            );
    }

    /// <summary>
    /// The jobs at one revision, read in pages: first those that wait or run, then those that ended, each by id.
    /// </summary>
    /// <param name="state">Only jobs in this state. Default: all.</param>
    /// <param name="cancellationToken">Stops the reading.</param>
    /// <exception cref="LoomException">Compacted: the revision was compacted between two pages. List again.</exception>
    public IAsyncEnumerable<JobInfo> ListAsync(JobState? state = null, CancellationToken cancellationToken = default) =>
        Reads.JobsAsync(state, cancellationToken);

    /// <summary>
    /// Makes a job due now. A dead or cancelled job gets all its attempts again, and goes on from its last progress.
    /// </summary>
    /// <returns>False, and nothing changed: the job is unknown, running or done.</returns>
    public ValueTask<bool> RetryAsync(string id, CancellationToken cancellationToken = default) =>
        ChangeAsync(
            id,
            job =>
                job.State switch
                {
                    JobState.Waiting => JobWrites.Wait(Keys, id, job.Record with { DueAt = null }),
                    JobState.Dead or JobState.Cancelled => JobWrites.Revive(Keys, id, job.Record.Revived()),
                    _ => null,
                },
            cancellationToken
        );

    /// <summary>
    /// Cancels a job that waits or runs. Its worker's token is cancelled, and the store refuses that worker's writes.
    /// </summary>
    /// <remarks>A store that refuses all puts keeps no record of the job, and the job cannot be retried.</remarks>
    /// <returns>False, and nothing changed: the job is unknown or has ended.</returns>
    public async ValueTask<bool> CancelAsync(string id, CancellationToken cancellationToken = default)
    {
        Operation[]? Cancel(StoredJob job) =>
            job.IsOpen ? JobWrites.PutAside(Keys, id, job.Record.Ended(JobState.Cancelled, time.GetUtcNow())) : null;
        try
        {
            return await ChangeAsync(id, Cancel, cancellationToken).ConfigureAwait(false);
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.NoSpace)
        {
            return await ChangeAsync(id, job => job.IsOpen ? JobWrites.Forget(Keys, id) : null, cancellationToken)
                .ConfigureAwait(false);
        }
    }

    /// <summary>Forgets a job that has ended. Its key can be enqueued again.</summary>
    /// <returns>False, and nothing changed: the job is unknown, waits or runs.</returns>
    public ValueTask<bool> RemoveAsync(string id, CancellationToken cancellationToken = default) =>
        ChangeAsync(id, job => job.IsOpen ? null : JobWrites.Remove(Keys, id), cancellationToken);

    private static LoomException KeepsChanging(string what) =>
        new(
            LoomErrorCode.Overloaded,
            $"{what} changed {MaxTries} times between a read and the write. Outcome of this write: not applied. Try again."
        );

    private async ValueTask<bool> ChangeAsync(string id, Func<StoredJob, Operation[]?> change, CancellationToken token)
    {
        JobKeys.CheckId(id, nameof(id));
        for (int tries = 0; tries < MaxTries; tries++)
        {
            (StoredJob? job, _) = await Reads.JobAsync(id, [], token).ConfigureAwait(false);
            if (job is null || change(job) is not { } writes)
            {
                return false;
            }

            if ((await run(new Transaction([job.Unchanged], writes, []), token).ConfigureAwait(false)).Succeeded)
            {
                return true;
            }
        }

        throw KeepsChanging($"The job {id}");
    }
}
