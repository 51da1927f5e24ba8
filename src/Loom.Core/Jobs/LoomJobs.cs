using System.Runtime.CompilerServices;
using Loom.Store.Jobs;
using Loom.Store.Model;
using Loom.Store.Records;

namespace Loom;

/// <summary>
/// A queue of jobs in the store, with its workers. Jobs outlive the server and the datacenter that run them: another
/// worker takes them over, and goes on from their last step. Safe from any thread; it owns nothing.
/// </summary>
/// <remarks>
/// Durability: a change that returned is flushed on a majority of voters. Reads are linearizable.
/// Typed payloads become JSON with <see cref="ILoomStore.JsonOptions"/>. Bytes stay as they are.
/// Errors: <see cref="LoomException"/>.
/// </remarks>
public sealed partial class LoomJobs
{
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

    /// <summary>The kinds that this host has handlers for. Others are refused. Null: all are taken.</summary>
    internal IReadOnlyCollection<string>? KnownKinds { get; init; }

    /// <summary>For a queue without handlers in this host: the other queues that have one, by kind. Those kinds are refused.</summary>
    internal ILookup<string, string>? QueuesOfKinds { get; init; }

    internal TimeProvider Time => time;

    internal JobKeys Keys { get; }

    internal JobReads Reads { get; }

    internal StoreHistory History => store?.History() ?? StoreHistory.Endless;

    private SharedEntries Shared => LazyInitializer.EnsureInitialized(ref field, () => new(run));

    private ILoomStore Store => store ?? throw new InvalidOperationException("This call needs a store.");

    /// <summary>The names of all queues that hold a job, a schedule or a worker.</summary>
    public static ValueTask<IReadOnlyList<string>> NamesAsync(
        ILoomStore store,
        CancellationToken cancellationToken = default
    ) => JobReads.QueuesAsync(RunnerOf(store), cancellationToken);

    /// <summary>Runs jobs until it is stopped, <see cref="JobWorkerOptions.Concurrency"/> at a time. A host does this by itself.</summary>
    /// <param name="handler">
    /// Does one job. If it returns, the job is completed. If it throws, the attempt has failed. Its token is cancelled
    /// when the job is cancelled or lost, or <see cref="JobWorkerOptions.DrainTimeout"/> after a stop. It must throw then,
    /// not return. After a stop, any exception gives the job back, and the attempt does not count.
    /// </param>
    /// <param name="options">Kinds, concurrency, lease, retries and logging.</param>
    /// <param name="cancellationToken">Stops the worker. The task then ends without an error, when all handlers have.</param>
    /// <exception cref="LoomException">The member has stopped, or the user may not use the queue.</exception>
    public Task RunAsync(
        Func<JobClaim, CancellationToken, Task> handler,
        JobWorkerOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(handler);
        return RunUntilAsync(
            (job, token) => job.Run.DriveAsync(() => handler(job, token)),
            options,
            cancellationToken,
            CancellationToken.None
        );
    }

    /// <summary>Runs the handler for each job, with the default options, until the token is cancelled.</summary>
    [OverloadResolutionPriority(-1)]
    public Task RunAsync(Func<JobClaim, CancellationToken, Task> handler, CancellationToken cancellationToken) =>
        RunAsync(handler, options: null, cancellationToken);

    /// <summary>A job with its payload and progress. Null: the queue does not know it, or not any more.</summary>
    public async ValueTask<JobDetails?> GetAsync(string id, CancellationToken cancellationToken = default)
    {
        JobKeys.CheckId(id, nameof(id));
        (StoredJob? job, _, _) = await Reads.JobAsync(id, [], cancellationToken).ConfigureAwait(false);
        return await DetailsAsync(job, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Waits until a job has ended: done, dead or cancelled. It goes on through a change of leader.</summary>
    /// <param name="id">The job's id.</param>
    /// <param name="cancellationToken">Stops the waiting. The job goes on.</param>
    /// <returns>The job with its result. Null: the queue does not know it, or not any more.</returns>
    public async ValueTask<JobDetails?> WaitAsync(string id, CancellationToken cancellationToken = default)
    {
        JobKeys.CheckId(id, nameof(id));
        while (true)
        {
            try
            {
                (StoredJob? job, _, Revision revision) = await Reads
                    .JobAsync(id, [], cancellationToken)
                    .ConfigureAwait(false);
                if (job is { Record.IsOpen: true })
                {
                    IAsyncEnumerable<WatchBatch> changes = Store.WatchAsync(
                        KeyRange.Single(job.Key),
                        revision.Next,
                        cancellationToken
                    );
                    await changes.AnyAsync(batch => batch.Events.Count > 0, cancellationToken).ConfigureAwait(false);
                }
                else if (
                    await DetailsAsync(job, cancellationToken).ConfigureAwait(false)
                    is not { Info.State: JobState.Waiting or JobState.Running }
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

    /// <summary>The timeline of a job: its steps, waits and children, the oldest first. Empty: it has none, or is unknown.</summary>
    public async ValueTask<IReadOnlyList<JobStep>> ListStepsAsync(
        string id,
        CancellationToken cancellationToken = default
    )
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
                .All.OrderBy(step => step.StartedAt)
                .ThenBy(step => step.Order)
                .Select(step => step.ToInfo(job!.Record)),
        ];
    }

    /// <summary>The jobs at one revision, read in pages. The one whose state has changed last comes first.</summary>
    /// <param name="filter">Default: all. A <see cref="JobState"/> converts to a filter.</param>
    /// <param name="cancellationToken">Stops the reading.</param>
    /// <exception cref="LoomException">Compacted: the revision was compacted between two pages. List again.</exception>
    public IAsyncEnumerable<JobInfo> ListAsync(
        JobFilter? filter = null,
        CancellationToken cancellationToken = default
    ) =>
        Reads
            .JobsAsync(filter ?? new(), newestFirst: true, cancellationToken)
            .Select(job => job.Record.ToInfo(Name, job.Id));

    /// <summary>The workers whose leases live, by name.</summary>
    public async ValueTask<IReadOnlyList<JobWorkerInfo>> ListWorkersAsync(
        CancellationToken cancellationToken = default
    ) =>
        await Reads
            .PairsAsync(Keys.Worker.All, cancellationToken)
            .Select(JobWorkerInfo.Read)
            .OrderBy(worker => worker.Name, StringComparer.Ordinal)
            .ToListAsync(cancellationToken)
            .ConfigureAwait(false);

    /// <summary>Counts the jobs by state, without reading them. The counts are those of <see cref="ListAsync"/>.</summary>
    public async ValueTask<JobQueueStatus> GetStatusAsync(CancellationToken cancellationToken = default)
    {
        JobKeys.Family[] folders = Keys.FoldersOf(state: null);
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
            Done = Count(JobState.Done),
            Dead = Count(JobState.Dead),
            Cancelled = Count(JobState.Cancelled),
            IsPaused = control.IsPaused,
            Limit = control.MostAtOnce,
            Rate = control.MostInPeriod,
        };
    }

    internal JobWorker OpenWorker(JobWorkerOptions? options = null) =>
        new(Store, this, (options ?? new JobWorkerOptions()).Checked());

    /// <summary>For a host, which cannot wait for its handlers for ever.</summary>
    internal async Task RunUntilAsync(
        Func<JobClaim, CancellationToken, Task> handler,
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
        return (transaction, token) =>
            transaction.IsReadOnly && TransactionReads.OfDecorator(store) is { } reads
                ? reads.TransactAsync(store, transaction)
                : store.TransactAsync(transaction, null, token);
    }

    /// <summary>The job is read again with its data, if it may have any.</summary>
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
            JobKeys.Family keys = Keys.DataOf(first);
            (job, data, _) = await Reads
                .JobAsync(job!.Id, [keys.Get(JobWrites.Payload), keys.Get(JobWrites.Progress)], token)
                .ConfigureAwait(false);
            data = job?.Record.Nonce == first.Nonce ? data : [];
        }

        ReadOnlyMemory<byte>? Stored(int place) =>
            data is [_, _] && job!.State != JobState.Done ? JobReads.PairOf(data[place])?.Value : null;
        return job is null
            ? null
            : new(job.Record.ToInfo(Name, job.Id), Stored(0) ?? job.Record.Payload, Stored(1) ?? default)
            {
                Result = job.Record.Result,
                JsonOptions = store?.JsonOptions,
            };
    }
}
