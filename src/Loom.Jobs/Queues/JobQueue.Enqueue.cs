using System.Runtime.CompilerServices;
using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Core.Transactions;

namespace Loom.Jobs;

// The calls that enqueue jobs.
public sealed partial class JobQueue
{
    /// <summary>Implements <see cref="LoomTransactionJobExtensions.Enqueue"/>.</summary>
    internal string Enqueue<T>(LoomTransaction transaction, T payload, JobOptions? options = null)
    {
        RequireSameStore(transaction);
        transaction.LacksDate |= LacksDateFor(options);
        NewJob job = Prepare(payload, options);
        Operation mark = JobWrites.EnqueueMark;
        if (!job.HasOwnId || options!.SkipIfExists)
        {
            Transaction add = job.HasOwnId ? JobWrites.AddIfFree(Keys, job) : new([], [mark, .. AddOf(job, null)], []);
            transaction.Add(new NestedOperation(add));
            return job.Id;
        }

        if (transaction.Tag is JobSuccessor successor && successor.TryTake(Name, job))
        {
            return job.Id;
        }

        _ = PlanAsync(transaction, job.Id, old =>
            old is null || (options.ReplaceExisting && !old.Record.AwaitsUndo)
                ? [mark, .. AddOf(job, old)]
                : throw JobErrors.AlreadyExists(Name, old)
        );
        return job.Id;
    }

    /// <summary>
    /// Enqueues one job. To make the call safe to repeat, set <see cref="JobOptions.Id"/> and
    /// <see cref="JobOptions.SkipIfExists"/>.
    /// </summary>
    /// <param name="payload">The value that the handler gets. Its type gives the kind of the job.</param>
    /// <param name="options">The id, start time, attempts and limits of the job.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    /// <returns>The id of the job.</returns>
    /// <exception cref="LoomException">
    /// NoSpace: the data has reached four fifths of the quota. Workers still finish jobs.
    /// JobAlreadyExists: the id is taken, also by a job that has ended. Nothing was written.
    /// </exception>
    /// <example>
    /// <code>
    /// await store.Jobs("mail").EnqueueAsync(
    ///     new Mail("ann@example.com"),
    ///     new JobOptions { Id = "reminder/7", RunAt = appointment.AddDays(-1), Deadline = appointment });
    /// </code>
    /// </example>
    public async Task<string> EnqueueAsync<T>(
        T payload,
        JobOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        (string id, bool wasAdded) = await AddOrReplaceAsync(payload, options, cancellationToken).ConfigureAwait(false);
        return wasAdded || options is { SkipIfExists: true }
            ? id
            : throw JobErrors.IdTaken(Name, id, options!.ReplaceExisting);
    }

    /// <summary>
    /// Enqueues one job with its own <see cref="JobOptions.Id"/>, and returns whether it was added. The result is false if
    /// the queue has kept an existing job with that id. In all else it is like <c>EnqueueAsync</c>.
    /// </summary>
    public async Task<bool> TryEnqueueAsync<T>(
        T payload,
        JobOptions options,
        CancellationToken cancellationToken = default
    )
    {
        if (options?.Id is null)
        {
            throw new ArgumentException("The options need an Id. Nothing was written.", nameof(options));
        }

        return (await AddOrReplaceAsync(payload, options, cancellationToken).ConfigureAwait(false)).WasAdded;
    }

    private async ValueTask<(string Id, bool WasAdded)> AddOrReplaceAsync<T>(
        T payload,
        JobOptions? options,
        CancellationToken cancellationToken
    )
    {
        // Prepare the job first, so that invalid arguments throw before we wait for the cluster's date.
        NewJob job = Prepare(payload, options);
        if (LacksDateFor(options))
        {
            await WaitForDateAsync(cancellationToken).ConfigureAwait(false);
            job = Prepare(payload, options);
        }

        bool wasAdded = options is { ReplaceExisting: true }
            ? await ChangeAsync(job.Id, old => ReplaceOf(job, old), cancellationToken).ConfigureAwait(false)
            : await AddAsync(job, cancellationToken).ConfigureAwait(false);
        return (job.Id, wasAdded);
    }

    /// <summary>Enqueues one job with a new id and the default options.</summary>
    [OverloadResolutionPriority(-1)]
    public Task<string> EnqueueAsync<T>(T payload, CancellationToken cancellationToken) =>
        EnqueueAsync(payload, options: null, cancellationToken);

    /// <summary>
    /// Enqueues many jobs in one transaction. They are added all together or not at all.
    /// </summary>
    /// <param name="payloads">One payload for each job. With the default limits, about 5,000 small ones fit.</param>
    /// <param name="options">
    /// Returns the options of a job. <see cref="JobOptions.ReplaceExisting"/> is not supported here.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    /// <returns>For each payload in order, the id of its job.</returns>
    /// <exception cref="LoomException">
    /// RequestTooLarge or TooManyOperations: nothing was enqueued. Make several calls.
    /// JobAlreadyExists: the id of a job without <see cref="JobOptions.SkipIfExists"/> is taken. Nothing was enqueued.
    /// </exception>
    public async Task<IReadOnlyList<string>> EnqueueManyAsync<T>(
        IEnumerable<T> payloads,
        Func<T, JobOptions?>? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(payloads);
        (T Payload, JobOptions? Options)[] asked = [.. payloads.Select(one => (one, options?.Invoke(one)))];
        if (Array.Exists(asked, job => job.Options is { ReplaceExisting: true }))
        {
            throw new ArgumentException(
                "ReplaceExisting needs a read of each job. Nothing was written. Call t.Enqueue for each in one CommitAsync.",
                nameof(options)
            );
        }

        if (Array.Exists(asked, job => LacksDateFor(job.Options)))
        {
            await WaitForDateAsync(cancellationToken).ConfigureAwait(false);
        }

        NewJob[] all = Array.ConvertAll(asked, job => Prepare(job.Payload, job.Options));
        try
        {
            Transaction whole = AddAll(all, place => asked[place].Options is { Id: not null, SkipIfExists: false });
            if (all.Length > 0 && !(await run(whole, cancellationToken).ConfigureAwait(false)).Succeeded)
            {
                throw new LoomException(
                    LoomErrorCode.JobAlreadyExists,
                    $"The queue {Name} has a job with one of these ids. None was enqueued. Use other ids, or set JobOptions.SkipIfExists."
                );
            }

            return Array.ConvertAll(all, job => job.Id);
        }
        catch (LoomException refusal) when (SharedEntries.IsTooLarge(refusal) && all.Length > 1)
        {
            throw new LoomException(
                refusal.Code,
                $"{all.Length} jobs do not fit into one transaction. None was enqueued. Make several calls, for example with Chunk(1000). The inner exception names the limit.",
                refusal.Outcome,
                refusal
            );
        }
    }

    /// <summary>
    /// Throws if a job of this kind would probably wait for ever, because the host has no handler for it in this queue.
    /// </summary>
    /// <param name="kind">The kind of the job.</param>
    /// <param name="escape">The advice in the message for a kind that only other servers handle.</param>
    internal void RequireKnown(string kind, string escape = "enqueue through new JobQueue(store, queue)")
    {
        if (QueuesOfKinds?[kind].FirstOrDefault() is { } other)
        {
            throw new ArgumentException(
                $"This host handles the kind '{kind}' in the queue {other}, and this is the queue {Name}. Nothing was written. "
                    + $"Use that queue, for example as [FromKeyedServices(\"{other}\")] JobQueue. If other servers handle it in {Name}, {escape}."
            );
        }

        if (KnownKinds?.Contains(kind) == false)
        {
            throw new ArgumentException(
                $"This host has no handler in the queue {Name} for the kind '{kind}'. Nothing was written. "
                    + $"It has: {string.Join(", ", KnownKinds.Order(StringComparer.Ordinal))}. Add one with AddJobHandler. If only other servers have it, {escape}."
            );
        }
    }

    /// <summary>Checks the arguments of an enqueue, and returns the new job. It writes nothing.</summary>
    internal NewJob Prepare<T>(T payload, JobOptions? options)
    {
        // Serialize first, so that a CancellationToken that was passed as the payload gets its own error message.
        ReadOnlyMemory<byte> bytes = ToBytes(payload);
        options = JobKindAttribute.Add<T>(options);
        RequireKnown(options.Kind!);
        if (options is { ReplaceExisting: true, Id: { } id } && StepAttempt.Of(Name, id) is not null)
        {
            // The replacement would escape a cancel of this job, and the unread signals would be lost.
            throw new WorkflowFaultException(
                "A step cannot replace its own job. Nothing was written. Await job.ContinueAsNewAsync in the workflow."
            );
        }

        JobRecord record = options.ToRecord(time.GetUtcNow());
        record.HasOwnId = options.Id is not null;
        return NewJob.Of(options.Id, record, bytes);
    }

    /// <summary>
    /// Returns whether the options need the cluster's date, and the store does not know it yet. Until it has heard its
    /// quorum, a store has only the date of this machine (rule T6). A job without a delay or a date needs none.
    /// </summary>
    private bool LacksDateFor(JobOptions? options) =>
        (options?.Delay > TimeSpan.Zero || options?.RunAt is not null || options?.Deadline is not null)
        && store is not null
        && !StoreTime.IsAgreed(time);

    private ValueTask<Revision> WaitForDateAsync(CancellationToken cancellationToken)
    {
        // After the wait, a function that has not awaited the enqueue is over, and its direct write would pass.
        TransactionReads.ThrowIfInFunction(Store);
        return Store.ReadBarrierAsync(cancellationToken);
    }

    /// <summary>Returns one transaction that adds jobs. It fails as a whole if an id that must be free is taken.</summary>
    private Transaction AddAll(NewJob[] jobs, Func<int, bool> mustBeFree)
    {
        List<Compare> conditions = [];
        List<Transaction> parts = [];
        HashSet<string> ids = [];
        foreach ((int place, NewJob job) in jobs.Index())
        {
            if (!ids.Add(job.Id))
            {
                if (mustBeFree(place))
                {
                    throw new LoomException(
                        LoomErrorCode.JobAlreadyExists,
                        $"Two of these jobs have the id {job.Id}. None was enqueued. To keep the first, set JobOptions.SkipIfExists."
                    );
                }

                continue;
            }

            Transaction add = JobWrites.AddIfFree(Keys, job);
            if (mustBeFree(place))
            {
                conditions.AddRange(add.Compares);
                add = add with { Compares = [] };
            }

            parts.Add(add);
        }

        return SharedEntries.Together(parts) with
        {
            Compares = conditions,
        };
    }

    private List<Operation> AddOf(NewJob job, StoredJob? old) => JobWrites.Add(Keys, job, old, job.Record.CreatedAt);

    private List<Operation>? ReplaceOf(NewJob job, StoredJob? old) =>
        old is { Record.AwaitsUndo: true } ? null : [JobWrites.EnqueueMark, .. AddOf(job, old)];

    /// <summary>
    /// Adds a job unless its id is taken, and returns whether it was added. Concurrent enqueues are normally batched.
    /// </summary>
    /// <remarks>
    /// A job with its own id is sent alone. If a transaction has to be sent again, the store tells whether it has
    /// succeeded as a whole, but not which of its parts have (rule P2). A job with an order key is sent alone too,
    /// because a later batch could overtake its own.
    /// </remarks>
    private async ValueTask<bool> AddAsync(NewJob job, CancellationToken token)
    {
        Transaction add = JobWrites.AddIfFree(Keys, job);
        bool isInTransaction = TransactionReads.Current is not null || TransactionReads.IsInScope;
        if (job.HasOwnId || job.Record.OrderKey is not null || isInTransaction)
        {
            return (await run(add, token).ConfigureAwait(false)).Succeeded;
        }

        token.ThrowIfCancellationRequested();
        if (store is not null)
        {
            await store.WaitUntilOpenAsync(token).ConfigureAwait(false);
        }

        await Shared.RunAsync(add).WaitAsync(token).ConfigureAwait(false);
        return true;
    }
}
