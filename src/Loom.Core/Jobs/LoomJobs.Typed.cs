using System.Runtime.CompilerServices;
using Loom.Store.Records;

namespace Loom.Store;

// Payloads as JSON. These overloads have the lowest priority, because a type parameter would also take bytes and graphs.
public sealed partial class LoomJobs
{
    /// <summary>Adds a job to a transaction, and returns its id. The job gets the kind of its payload's type.</summary>
    [OverloadResolutionPriority(-4)]
    public string Enqueue<T>(TransactionBuilder transaction, T payload, JobOptions? options = null) =>
        Enqueue(transaction, ToBytes(payload), JobKindAttribute.Add<T>(options));

    /// <summary>Enqueues a job by itself, and says whether its key was free. The job gets the kind of its payload's type.</summary>
    [OverloadResolutionPriority(-4)]
    public ValueTask<EnqueueResult> EnqueueAsync<T>(
        T payload,
        JobOptions? options = null,
        CancellationToken cancellationToken = default
    ) => EnqueueAsync(ToBytes(payload), JobKindAttribute.Add<T>(options), cancellationToken);

    /// <summary>Enqueues a job by itself, with the default options.</summary>
    [OverloadResolutionPriority(-5)]
    public ValueTask<EnqueueResult> EnqueueAsync<T>(T payload, CancellationToken cancellationToken) =>
        EnqueueAsync<T>(payload, options: null, cancellationToken);

    /// <summary>Enqueues many jobs in one transaction: all or none. Returns their ids, in order.</summary>
    /// <param name="payloads">With the default limits, some 3,000 small ones fit.</param>
    /// <param name="options">Gives the options of each job. Default: the defaults.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    [OverloadResolutionPriority(-4)]
    public ValueTask<IReadOnlyList<string>> EnqueueManyAsync<T>(
        IEnumerable<T> payloads,
        Func<T, JobOptions?>? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(payloads);
        return EnqueueManyAsync(
            payloads.Select(one => (ToBytes(one), JobKindAttribute.Add<T>(options?.Invoke(one)))),
            cancellationToken
        );
    }

    /// <summary>Adds or changes a recurring job. Its jobs get the kind of the payload's type.</summary>
    [OverloadResolutionPriority(-4)]
    public ValueTask<JobSchedule> ScheduleAsync<T>(
        string name,
        string cron,
        T payload,
        JobScheduleOptions? options = null,
        CancellationToken cancellationToken = default
    ) => ScheduleAsync(name, cron, ToBytes(payload), JobScheduleOptions.For<T>(options), cancellationToken);

    private ReadOnlyMemory<byte> ToBytes<T>(T payload) => StoreJson.Of<T>(JsonOptions).Write(payload);
}
