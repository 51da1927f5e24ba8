using System.Runtime.CompilerServices;
using Loom.Core.Records;

namespace Loom.Jobs;

/// <summary>
/// A queue of background jobs in the store. Use it to enqueue, schedule, inspect and cancel jobs. Jobs outlive the
/// server and the datacenter that run them: another worker takes them over, and continues after their last step.
/// </summary>
/// <remarks>
/// A change that has returned is flushed on a majority of the voters, and reads are linearizable. Payloads are stored
/// as JSON with <see cref="ILoomStore.JsonOptions"/>, and bytes as they are. Faults of the store are thrown as
/// <see cref="LoomException"/>. The object is thread-safe, and needs no disposal.
/// </remarks>
public sealed partial class JobQueue
{
    private readonly TransactionRunner run;
    private readonly TimeProvider time;

    // This is null if one of Loom's own tools reaches the queue only through transactions.
    private readonly ILoomStore? store;

    /// <summary>
    /// Opens the queue with this name, as <c>store.Jobs(queue)</c> does. This does not contact the cluster.
    /// </summary>
    /// <param name="store">A replica or a client.</param>
    /// <param name="queue">The name of the queue: 1 to 200 characters, without '/'.</param>
    public JobQueue(ILoomStore store, string queue)
        : this(RunnerOf(store), queue, store.Time) => this.store = store;

    /// <summary>Opens a queue that is reached only through transactions. This does not contact the cluster.</summary>
    /// <param name="run">Runs the transactions.</param>
    /// <param name="queue">The queue's name: 1 to 200 characters, without '/'.</param>
    /// <param name="time">The clock for delays and schedules. The default is the system's.</param>
    internal JobQueue(TransactionRunner run, string queue, TimeProvider? time = null)
    {
        ArgumentNullException.ThrowIfNull(run);
        this.run = run;
        this.time = time ?? TimeProvider.System;
        Keys = new JobKeys(queue);
        Reads = new JobReads(run, Keys);
    }

    /// <summary>The queue's name. Its keys start with <c>loom/jobs/NAME/</c>.</summary>
    public string Name => Keys.Queue;

    /// <summary>
    /// The kinds that this host handles in this queue. An enqueue of any other kind is refused. If it is null, this
    /// check is off.
    /// </summary>
    internal IReadOnlyCollection<string>? KnownKinds { get; init; }

    /// <summary>
    /// The other queues in which this host handles each kind. It is set only if the host has no handlers for this
    /// queue, which then refuses those kinds.
    /// </summary>
    internal ILookup<string, string>? QueuesOfKinds { get; init; }

    internal TimeProvider Time => time;

    internal JobKeys Keys { get; }

    internal JobReads Reads { get; }

    /// <summary>Returns whether a restore has paused all queues of the store, whatever their own status says.</summary>
    internal async Task<bool> IsPausedAfterRestoreAsync(CancellationToken token) =>
        (await Store.GetInfoAsync(token).ConfigureAwait(false)).IsPausedAfterRestore;

    private SharedEntries Shared => LazyInitializer.EnsureInitialized(ref field, () => new(run));

    internal ILoomStore Store => store ?? throw new InvalidOperationException("This call needs a store.");

    /// <summary>Returns the names of all queues in the store that have a job, a schedule or a worker.</summary>
    public static Task<IReadOnlyList<string>> ListNamesAsync(
        ILoomStore store,
        CancellationToken cancellationToken = default
    ) => JobReads.QueuesAsync(RunnerOf(store), cancellationToken);

    /// <summary>
    /// Runs a worker for this queue until the token is cancelled. In a host, use <c>AddJobHandler</c> instead.
    /// </summary>
    /// <param name="handler">
    /// Runs one job. If it returns, the job is done. If it throws, the job is retried with backoff. Its token is
    /// cancelled when the job is cancelled or taken over, or <see cref="JobWorkerOptions.DrainTimeout"/> after the
    /// worker was told to stop. The handler must then throw, and not return. After a stop, any exception returns the
    /// job to the queue without using an attempt.
    /// </param>
    /// <param name="options">The kinds of job, the concurrency, retries and logging.</param>
    /// <param name="cancellationToken">Stops the worker.</param>
    /// <returns>
    /// A task that ends without an error when the worker has stopped and all its handlers have returned.
    /// </returns>
    /// <exception cref="LoomException">The store has stopped, or the user may not use the queue.</exception>
    public Task RunWorkerAsync(
        Func<JobContext, CancellationToken, Task> handler,
        JobWorkerOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(handler);
        return RunUntilAsync(handler, options, cancellationToken, CancellationToken.None);
    }

    /// <summary>Runs a worker with the default options for this queue, until the token is cancelled.</summary>
    [OverloadResolutionPriority(-1)]
    public Task RunWorkerAsync(
        Func<JobContext, CancellationToken, Task> handler,
        CancellationToken cancellationToken
    ) => RunWorkerAsync(handler, options: null, cancellationToken);

    /// <summary>Reads one job with its payload, progress and result.</summary>
    /// <returns>
    /// The job, or null if it never existed or its retention has ended. While the queue only remembers its id
    /// (<see cref="JobWorkerOptions.IdRetention"/>), the job is returned as done, without its result.
    /// </returns>
    public async Task<JobDetails?> GetAsync(string id, CancellationToken cancellationToken = default)
    {
        JobKeys.CheckId(id, nameof(id));
        (StoredJob? job, _, _) = await Reads.JobAsync(id, [], cancellationToken).ConfigureAwait(false);
        return await DetailsAsync(job, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Waits until a job has ended, whether as done, dead or cancelled. The wait survives a change of leader.
    /// </summary>
    /// <param name="id">The id of the job.</param>
    /// <param name="cancellationToken">Cancels the wait, and not the job.</param>
    /// <returns>
    /// The job with its final state and its result, or null if it is unknown, as from <see cref="GetAsync"/>.
    /// </returns>
    public async Task<JobDetails?> WaitForCompletionAsync(string id, CancellationToken cancellationToken = default)
    {
        JobKeys.CheckId(id, nameof(id));
        while (true)
        {
            try
            {
                (StoredJob? job, _, Revision revision) = await Reads
                    .JobAsync(id, [], cancellationToken)
                    .ConfigureAwait(false);
                if (job is not null && WithDeadline(job.Record).IsOpen)
                {
                    await WaitForChangeAsync(job, revision, cancellationToken).ConfigureAwait(false);
                }
                else if (
                    await DetailsAsync(job, cancellationToken).ConfigureAwait(false)
                    is not { Info.State: JobState.Waiting or JobState.Running or JobState.Parked }
                        and var ended
                )
                {
                    return ended;
                }
            }
            catch (LoomException exception) when (QueueWatch.IsMendedByReading(exception))
            {
                await Task.Delay(IdempotentRetry.Pause, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Returns the timeline of a job: its steps, waits and children, the oldest first.</summary>
    /// <returns>An empty list if the job has no steps or does not exist.</returns>
    public async Task<IReadOnlyList<JobStep>> ListStepsAsync(string id, CancellationToken cancellationToken = default)
    {
        JobKeys.CheckId(id, nameof(id));
        StepEntries entries = new();
        (StoredJob? job, _, _) = await Reads.JobAsync(id, [], cancellationToken).ConfigureAwait(false);
        if (job is not null)
        {
            await Reads.StepsAsync(job.Record, entries, cancellationToken).ConfigureAwait(false);
        }

        return
        [
            .. entries
                .All.Where(step =>
                    step
                        is not (
                            { State: JobState.Cancelled }
                            and ({ Kind: JobStepKind.Cancel } or { IsBookkeeping: true })
                        )
                )
                .OrderBy(step => step.StartedAt)
                .ThenBy(step => step.Order)
                .Select(step => step.ToInfo(job!.Record)),
        ];
    }

    /// <summary>
    /// Lists jobs as they are at one revision of the store. The job whose state has changed last comes first.
    /// </summary>
    /// <param name="filter">
    /// Chooses the jobs. Without it, all jobs are listed. A <see cref="JobState"/> converts to a filter.
    /// </param>
    /// <param name="cancellationToken">Cancels the enumeration.</param>
    /// <exception cref="LoomException">
    /// Compacted: the store dropped that revision during the enumeration. List again.
    /// </exception>
    public IAsyncEnumerable<JobInfo> ListAsync(
        JobFilter? filter = null,
        CancellationToken cancellationToken = default
    ) =>
        Reads
            .JobsAsync(Keys.FoldersOf(filter?.State), filter ?? new(), ListPosition.Top, cancellationToken)
            .Select(job => job.Record.ToInfo(Name, job.Id));

    /// <summary>Returns the workers of this queue that are alive on any server, sorted by name.</summary>
    public async Task<IReadOnlyList<JobWorkerInfo>> ListWorkersAsync(CancellationToken cancellationToken = default) =>
        await Reads
            .PairsAsync(Keys.Worker.All, cancellationToken)
            .Select(JobWorkerInfo.Read)
            .OrderBy(worker => worker.Name, StringComparer.Ordinal)
            .ToListAsync(cancellationToken)
            .ConfigureAwait(false);

    /// <summary>
    /// Returns how many jobs the queue has in each state, and whether it is paused or limited. It does not read the
    /// jobs.
    /// </summary>
    public async Task<JobQueueStatus> GetStatusAsync(CancellationToken cancellationToken = default)
    {
        JobQueueStatus own = await GetOwnStatusAsync(cancellationToken).ConfigureAwait(false);
        return own with
        {
            IsPaused = own.IsPaused || await IsPausedAfterRestoreAsync(cancellationToken).ConfigureAwait(false),
        };
    }

    /// <summary>Returns the status without the pause that a restore puts on all queues.</summary>
    internal async Task<JobQueueStatus> GetOwnStatusAsync(CancellationToken cancellationToken)
    {
        JobKeys.Folder[] folders = Keys.FoldersOf(state: null);
        Operation[] reads = [.. folders.Select(one => JobReads.Count(one.All)), new RangeOperation(Keys.Control.All)];
        RangeResult[] read =
        [
            .. (await run(new([], reads, []), cancellationToken).ConfigureAwait(false)).Results.Cast<RangeResult>(),
        ];
        long Count(JobState state) =>
            folders.Zip(read).Sum(one => one.First.State == state ? one.Second.TotalCount : 0);
        QueueControl control = read[^1]
            .KeyValues.Aggregate(new QueueControl(), (all, pair) => all.With(Keys.Control.IdOf(pair.Key), pair));
        return new JobQueueStatus
        {
            Waiting = Count(JobState.Waiting),
            Running = Count(JobState.Running),
            Parked = Count(JobState.Parked),
            Done = Count(JobState.Done),
            Dead = Count(JobState.Dead),
            Cancelled = Count(JobState.Cancelled),
            IsPaused = control.IsPaused,
            ConcurrencyLimit = control.MostAtOnce,
            RateLimit = control.MostInPeriod,
        };
    }

    internal JobWorker OpenWorker(JobWorkerOptions? options = null) =>
        new(Store, this, (options ?? new JobWorkerOptions()).Checked());

    /// <summary>
    /// Runs a worker until <paramref name="stop"/> is cancelled. Once <paramref name="abandon"/> is cancelled too, it
    /// no longer waits for its handlers. A host needs that, because its shutdown has a timeout.
    /// </summary>
    internal async Task RunUntilAsync(
        Func<JobContext, CancellationToken, Task> handler,
        JobWorkerOptions? options,
        CancellationToken stop,
        CancellationToken abandon
    )
    {
        JobWorker worker = OpenWorker(options);
        await using (worker.ConfigureAwait(false))
        {
            await new JobRunner(worker, handler, abandon).RunAsync(stop).ConfigureAwait(false);
        }
    }

    internal ReadOnlyMemory<byte> ToBytes<T>(T payload) => StoreJson.Of<T>(store?.JsonOptions).Write(payload);

    private static TransactionRunner RunnerOf(ILoomStore store)
    {
        ArgumentNullException.ThrowIfNull(store);
        return JobReads.RunnerOf(store, null);
    }

    /// <summary>
    /// Returns the details of a job. If the job may have a separate payload or a progress, it is read again together
    /// with them, so that all parts are of one revision.
    /// </summary>
    private async ValueTask<JobDetails?> DetailsAsync(StoredJob? job, CancellationToken token)
    {
        OperationResult[] data = [];
        while (
            data is []
            && job?.Record
                is ({ HasPayload: true } or { HasProgress: true } or { State: JobState.Running })
                    and var first
        )
        {
            JobKeys.Folder keys = Keys.DataOf(first);
            (job, data, _) = await Reads
                .JobAsync(job!.Id, [keys.Get(JobWrites.Payload), keys.Get(JobWrites.Progress)], token)
                .ConfigureAwait(false);
            if (job?.Record.Nonce != first.Nonce)
            {
                // The job was deleted or replaced meanwhile, so this data belongs to the old one.
                data = [];
            }
        }

        ReadOnlyMemory<byte>? Stored(int place) =>
            data is [_, _] && job!.State != JobState.Done ? JobReads.PairOf(data[place])?.Value : null;
        return job is null
            ? null
            : new()
            {
                Info = WithDeadline(job.Record).ToInfo(Name, job.Id),
                Payload = Stored(0) ?? job.Record.Payload,
                Progress = Stored(1) ?? default,
                Result = job.Record.Result,
                IsOnlyId = job.Record.IsOnlyId,
                JsonOptions = store?.JsonOptions,
            };
    }
}
