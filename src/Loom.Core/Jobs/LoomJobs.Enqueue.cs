using System.Runtime.CompilerServices;
using Loom.Store.Jobs;
using Loom.Store.Model;

namespace Loom.Store;

// The ways into the queue.
public sealed partial class LoomJobs
{
    /// <summary>
    /// Adds a job to a transaction, so that the job and the transaction's data appear together or not at all.
    /// </summary>
    /// <param name="transaction">The job takes one operation of the branch that is being built, and nests up to nine.</param>
    /// <param name="payload">What the worker gets. It counts towards the size limit of the request.</param>
    /// <param name="options">Key, kind, delay, priority, attempts and limits.</param>
    /// <returns>
    /// The job's id. Whether a job with a key was added stands in the <see cref="TransactionResult"/> of its operation.
    /// </returns>
    public string Enqueue(TransactionBuilder transaction, ReadOnlyMemory<byte> payload, JobOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        transaction.LacksDate |= LacksDateFor(options);
        (string id, Transaction enqueue) = NewJob(payload, options);
        transaction.Nested(enqueue);
        return id;
    }

    /// <summary>Enqueues a job by itself, and says whether its key was free.</summary>
    /// <exception cref="LoomException">NoSpace: the data has reached four fifths of the quota. Workers go on.</exception>
    public ValueTask<EnqueueResult> EnqueueAsync(
        ReadOnlyMemory<byte> payload,
        JobOptions? options = null,
        CancellationToken cancellationToken = default
    ) =>
        LacksDateFor(options)
            ? SendDatedAsync(() => NewJob(payload, options), cancellationToken)
            : SendAsync(NewJob(payload, options), cancellationToken);

    /// <summary>Enqueues a job by itself, with the default options.</summary>
    [OverloadResolutionPriority(-1)]
    public ValueTask<EnqueueResult> EnqueueAsync(ReadOnlyMemory<byte> payload, CancellationToken cancellationToken) =>
        EnqueueAsync(payload, options: null, cancellationToken);

    /// <summary>Adds a graph to a transaction, so that all its steps and the transaction's data appear together.</summary>
    /// <param name="transaction">The graph takes one operation of the branch that is being built.</param>
    /// <param name="graph">Its payloads count towards the size limit of the request.</param>
    /// <param name="options">Key and delay of the graph. Priority, attempts and time limit are the defaults of its steps.</param>
    /// <returns>The graph's id.</returns>
    /// <exception cref="ArgumentException">The steps wait in a cycle or for an unknown one. Nothing was added.</exception>
    [OverloadResolutionPriority(-2)]
    public string Enqueue(TransactionBuilder transaction, JobGraph graph, JobOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        transaction.LacksDate |= LacksDate;
        (string id, Transaction enqueue) = NewGraph(graph, options);
        transaction.Nested(enqueue);
        return id;
    }

    /// <summary>Enqueues a graph by itself, in one transaction, and says whether its key was free.</summary>
    /// <exception cref="ArgumentException">The steps wait in a cycle or for an unknown one. Nothing was written.</exception>
    [OverloadResolutionPriority(-2)]
    public ValueTask<EnqueueResult> EnqueueAsync(
        JobGraph graph,
        JobOptions? options = null,
        CancellationToken cancellationToken = default
    ) =>
        LacksDate
            ? SendDatedAsync(() => NewGraph(graph, options), cancellationToken)
            : SendAsync(NewGraph(graph, options), cancellationToken);

    /// <summary>Enqueues a graph by itself, with the default options.</summary>
    [OverloadResolutionPriority(-3)]
    public ValueTask<EnqueueResult> EnqueueAsync(JobGraph graph, CancellationToken cancellationToken) =>
        EnqueueAsync(graph, options: null, cancellationToken);

    /// <summary>Enqueues many jobs in one transaction: all or none. With the default limits, some 3,000 small ones fit.</summary>
    /// <param name="jobs">Each with its options, or null for the defaults. A job whose key is taken is left out.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    /// <returns>Their ids, in order.</returns>
    /// <exception cref="LoomException">RequestTooLarge or TooManyOperations: nothing was enqueued. Make several calls.</exception>
    public async ValueTask<IReadOnlyList<string>> EnqueueManyAsync(
        IEnumerable<(ReadOnlyMemory<byte> Payload, JobOptions? Options)> jobs,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(jobs);
        (ReadOnlyMemory<byte> Payload, JobOptions? Options)[] asked = [.. jobs];
        if (Array.Exists(asked, job => LacksDateFor(job.Options)))
        {
            await LearnDateAsync(cancellationToken).ConfigureAwait(false);
        }

        (string Id, Transaction Enqueue)[] all = [.. asked.Select(job => NewJob(job.Payload, job.Options))];
        try
        {
            if (all.Length > 0)
            {
                await run(JobBatches.Together(all.Select(job => job.Enqueue)), cancellationToken).ConfigureAwait(false);
            }
        }
        catch (LoomException refusal) when (JobBatches.IsTooLarge(refusal) && all.Length > 1)
        {
            throw new LoomException(
                refusal.Code,
                $"{all.Length} jobs do not fit into one transaction. None was enqueued. Make several calls, for example with Chunk(1000). The inner exception names the limit.",
                refusal.Outcome,
                refusal
            );
        }

        return [.. all.Select(job => job.Id)];
    }

    /// <summary>Refuses a kind that the host does not handle in this queue.</summary>
    /// <param name="kind">Null: the job has none.</param>
    /// <param name="escape">What the caller does for a kind that only other servers handle.</param>
    internal void RequireKnown(string? kind, string escape = "enqueue through new LoomJobs(store, queue)")
    {
        if (kind is not null && QueuesOfKinds?[kind].FirstOrDefault() is { } other)
        {
            throw new ArgumentException(
                $"This host handles the kind '{kind}' in the queue {other}, and this is the queue {Name}. Nothing was written. "
                    + $"Use that queue, for example as [FromKeyedServices(\"{other}\")] LoomJobs. If other servers handle it in {Name}, {escape}."
            );
        }

        if (KnownKinds?.Contains(kind ?? "") == false)
        {
            throw new ArgumentException(
                $"This host has no handler in the queue {Name} for {(kind is null ? "jobs without a kind" : $"the kind '{kind}'")}. Nothing was written. "
                    + $"It has: {string.Join(", ", KnownKinds.Order(StringComparer.Ordinal))}. Add one with AddJobHandler. If only other servers have it, {escape}."
            );
        }
    }

    private static string IdOf(JobOptions options) => options.Key ?? Guid.CreateVersion7().ToString("N");

    /// <summary>Not nested: the branch of the whole transaction survives a retry, and its results do not (P2).</summary>
    private async ValueTask<EnqueueResult> SendAsync((string Id, Transaction Enqueue) job, CancellationToken token) =>
        new() { Id = job.Id, WasAdded = (await run(job.Enqueue, token).ConfigureAwait(false)).Succeeded };

    /// <summary>A job without a delay is due at once, whatever the date is.</summary>
    private bool LacksDateFor(JobOptions? options) => options?.Delay > TimeSpan.Zero && LacksDate;

    /// <summary>A store that has heard its quorum knows the date of the cluster (T6).</summary>
    private async ValueTask LearnDateAsync(CancellationToken token) =>
        await Store.ReadBarrierAsync(token).ConfigureAwait(false);

    private async ValueTask<EnqueueResult> SendDatedAsync(Func<(string, Transaction)> build, CancellationToken token)
    {
        // Wrong arguments are refused before the wait.
        _ = build();
        await LearnDateAsync(token).ConfigureAwait(false);
        return await SendAsync(build(), token).ConfigureAwait(false);
    }

    /// <summary>The enqueue as a value.</summary>
    internal (string Id, Transaction Enqueue) NewJob(ReadOnlyMemory<byte> payload, JobOptions? options)
    {
        options ??= JobOptions.Default;
        JobRecord record = options.ToRecord(time.GetUtcNow());
        RequireKnown(options.Kind);
        string id = IdOf(options);
        return (
            id,
            options.Key is null ? JobWrites.Enqueue(Keys, id, record, payload)
            : options.Replace ? JobWrites.Replace(Keys, id, record, payload)
            : JobWrites.EnqueueKeyed(Keys, id, record, payload)
        );
    }

    private (string Id, Transaction Enqueue) NewGraph(JobGraph graph, JobOptions? options)
    {
        ArgumentNullException.ThrowIfNull(graph);
        graph.RequireJsonOptions(JsonOptions);
        options ??= JobOptions.Default;
        if (options is not { Replace: false, ConcurrencyKey: null })
        {
            throw new ArgumentException(
                "A graph takes neither Replace nor a ConcurrencyKey. Nothing was written. Its steps may have a ConcurrencyKey.",
                nameof(options)
            );
        }

        foreach (string? kind in graph.Kinds)
        {
            RequireKnown(kind);
        }

        DateTimeOffset now = time.GetUtcNow();
        JobRecord record = options.ToRecord(now);
        record = record with { IsGraph = true, State = record.DueAt is null ? JobState.Running : JobState.Waiting };
        string id = IdOf(options);
        Transaction own = JobWrites.EnqueueKeyed(Keys, id, record, default);
        return (
            id,
            own with
            {
                Success = [.. own.Success, .. JobWrites.ClearSteps(Keys, id), graph.ToWrites(Keys, id, record, now)],
            }
        );
    }
}
