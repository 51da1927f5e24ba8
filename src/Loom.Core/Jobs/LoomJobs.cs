using System.Runtime.CompilerServices;
using System.Text.Json;
using Loom.Store.Jobs;
using Loom.Store.Model;

namespace Loom.Store;

/// <summary>
/// A queue of jobs in the store, with its workers. Jobs outlive the server and the datacenter that run them: another
/// worker takes them over, and goes on from their last progress. Safe from any thread; it owns nothing.
/// </summary>
/// <remarks>
/// Durability: a change that returned is flushed on a majority of voters. Reads are linearizable.
/// Typed payloads become JSON with <see cref="ILoomStore.JsonOptions"/>. Bytes stay as they are.
/// Errors: <see cref="LoomException"/>.
/// </remarks>
public sealed partial class LoomJobs
{
    // A change is tried again only when a worker began or ended the job between its read and its write.
    private const int MaxTries = 100;

    private static readonly TimeSpan LookAgain = TimeSpan.FromSeconds(10);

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

    internal JsonSerializerOptions? JsonOptions => store?.JsonOptions;

    internal JobKeys Keys { get; }

    internal JobReads Reads { get; }

    internal Model.StoreHistory History => store?.History() ?? Model.StoreHistory.Endless;

    /// <summary>The store has not heard its cluster yet, so its date is only that of this machine.</summary>
    private bool LacksDate => store is not null && !StoreTime.IsAgreed(time);

    private ILoomStore Store => store ?? throw new InvalidOperationException("This call needs a store.");

    /// <summary>The names of all queues that hold a job or a schedule.</summary>
    public static ValueTask<IReadOnlyList<string>> NamesAsync(
        ILoomStore store,
        CancellationToken cancellationToken = default
    ) => NamesAsync(RunnerOf(store), cancellationToken);

    internal static ValueTask<IReadOnlyList<string>> NamesAsync(
        TransactionRunner run,
        CancellationToken cancellationToken = default
    ) => JobReads.QueuesAsync(run, cancellationToken);

    /// <summary>A job with its payload and progress. Null: the queue does not know it, or not any more.</summary>
    public async ValueTask<JobDetails?> GetAsync(string id, CancellationToken cancellationToken = default)
    {
        JobKeys.CheckId(id, nameof(id));
        return (await ReadAsync(id, cancellationToken).ConfigureAwait(false)).Job;
    }

    /// <summary>Waits until a job or a graph has ended: done, dead or cancelled. It goes on through a change of leader.</summary>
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
                (JobDetails? job, Revision revision) = await ReadAsync(id, cancellationToken).ConfigureAwait(false);
                if (job?.Info.State is not (JobState.Waiting or JobState.Running))
                {
                    return job;
                }

                await WaitForEndAsync(id, revision, cancellationToken).ConfigureAwait(false);
            }
            catch (LoomException exception) when (QueueView.IsMendedByReading(exception))
            {
                await Task.Delay(IdempotentRetry.Pause, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>The steps of a graph at one revision, by id. Empty: the job has none, or is unknown.</summary>
    public async ValueTask<IReadOnlyList<JobInfo>> ListStepsAsync(
        string id,
        CancellationToken cancellationToken = default
    )
    {
        JobKeys.CheckId(id, nameof(id));
        (_, List<StoredJob> steps) = await Reads.GraphAsync(id, cancellationToken).ConfigureAwait(false);
        return [.. steps.OrderBy(step => step.Id, StringComparer.Ordinal).Select(step => step.ToInfo(Name))];
    }

    /// <summary>
    /// The jobs at one revision, read in pages: those that run or soon may, those that wait longer, then those that
    /// ended, each by id. Graphs and their steps are among them.
    /// </summary>
    /// <param name="state">Only jobs in this state. Default: all.</param>
    /// <param name="cancellationToken">Stops the reading.</param>
    /// <exception cref="LoomException">Compacted: the revision was compacted between two pages. List again.</exception>
    public async IAsyncEnumerable<JobInfo> ListAsync(
        JobState? state = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        await foreach (
            StoredJob job in Reads.JobsAsync(state, family => family.All, 0, cancellationToken).ConfigureAwait(false)
        )
        {
            yield return job.ToInfo(Name);
        }
    }

    private static LoomException KeepsChanging(string what) =>
        new(
            LoomErrorCode.Overloaded,
            $"{what} changed {MaxTries} times between a read and the write. Outcome of this write: not applied. Try again."
        );

    private async ValueTask<(JobDetails? Job, Revision Revision)> ReadAsync(string id, CancellationToken token)
    {
        (StoredJob? job, OperationResult[] data, Revision revision) = await Reads
            .JobAsync(id, [Keys.Payload.Get(id), Keys.Progress.Get(id)], token)
            .ConfigureAwait(false);
        if (job is null)
        {
            return (null, revision);
        }

        JobDetails details = new(job.ToInfo(Name), JobReads.PairOf(data[0])?.Value ?? default, default)
        {
            JsonOptions = JsonOptions,
        };
        ReadOnlyMemory<byte> saved = JobReads.PairOf(data[1])?.Value ?? default;
        return (
            job.State == JobState.Done ? details with { Result = saved } : details with { Progress = saved },
            revision
        );
    }

    /// <summary>A job that is purged leaves no record, so the wait also ends by time.</summary>
    private async Task WaitForEndAsync(string id, Revision after, CancellationToken token)
    {
        using CancellationTokenSource limited = CancellationTokenSource.CreateLinkedTokenSource(token);
        limited.CancelAfter(LookAgain);
        try
        {
            KeyRange record = KeyRange.Single(Keys.Ended[id]);
            await foreach (WatchBatch _ in Store.WatchAsync(record, after.Next, limited.Token).ConfigureAwait(false))
            {
                return;
            }
        }
        catch (OperationCanceledException) when (!token.IsCancellationRequested) { }
    }
}
