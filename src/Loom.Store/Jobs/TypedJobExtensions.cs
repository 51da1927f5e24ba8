using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;
using Loom.Store.Typed;

namespace Loom.Store;

/// <summary>
/// Payloads and progress as JSON; bytes stay as they are. Durability and errors are those of the call with bytes.
/// A trimmed or native program passes the <see cref="JsonTypeInfo{T}"/> of its <c>JsonSerializerContext</c>.
/// </summary>
public static class TypedJobExtensions
{
    /// <summary>Adds a job to a transaction, and returns its id.</summary>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static string Enqueue<T>(
        this LoomJobs queue,
        TransactionBuilder transaction,
        T payload,
        JobOptions? options = null
    ) => Checked(queue).Enqueue(transaction, PlainValues.OfJob<T>().Write(payload), options);

    /// <summary>Adds a job to a transaction, and returns its id.</summary>
    public static string Enqueue<T>(
        this LoomJobs queue,
        TransactionBuilder transaction,
        T payload,
        JsonTypeInfo<T> type,
        JobOptions? options = null
    ) => Checked(queue).Enqueue(transaction, PlainValues.OfJob(type).Write(payload), options);

    /// <summary>Enqueues a job by itself, and says whether its key was free.</summary>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<EnqueueResult> EnqueueAsync<T>(
        this LoomJobs queue,
        T payload,
        JobOptions? options = null,
        CancellationToken cancellationToken = default
    ) => Checked(queue).EnqueueAsync(PlainValues.OfJob<T>().Write(payload), options, cancellationToken);

    /// <summary>Enqueues a job by itself, and says whether its key was free.</summary>
    public static ValueTask<EnqueueResult> EnqueueAsync<T>(
        this LoomJobs queue,
        T payload,
        JsonTypeInfo<T> type,
        JobOptions? options = null,
        CancellationToken cancellationToken = default
    ) => Checked(queue).EnqueueAsync(PlainValues.OfJob(type).Write(payload), options, cancellationToken);

    /// <summary>Enqueues a job by itself, with the default options.</summary>
    [OverloadResolutionPriority(-1)]
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<EnqueueResult> EnqueueAsync<T>(
        this LoomJobs queue,
        T payload,
        CancellationToken cancellationToken
    ) => EnqueueAsync(queue, payload, options: null, cancellationToken);

    /// <summary>Adds or changes a recurring job.</summary>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<JobSchedule> ScheduleAsync<T>(
        this LoomJobs queue,
        string name,
        string cron,
        T payload,
        JobScheduleOptions? options = null,
        CancellationToken cancellationToken = default
    ) => Checked(queue).ScheduleAsync(name, cron, PlainValues.OfJob<T>().Write(payload), options, cancellationToken);

    /// <summary>The job's payload.</summary>
    /// <exception cref="LoomException">The payload is no value of this type.</exception>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static T GetPayload<T>(this JobClaim job) => Payload(Checked(job), PlainValues.OfJob<T>());

    /// <inheritdoc cref="GetPayload{T}(JobClaim)"/>
    public static T GetPayload<T>(this JobClaim job, JsonTypeInfo<T> type) =>
        Payload(Checked(job), PlainValues.OfJob(type));

    /// <summary>The job's last progress. The default of the type if none was saved.</summary>
    /// <exception cref="LoomException">The progress is no value of this type.</exception>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static T? GetProgress<T>(this JobClaim job) => Progress(Checked(job), PlainValues.OfJob<T>());

    /// <inheritdoc cref="GetProgress{T}(JobClaim)"/>
    public static T? GetProgress<T>(this JobClaim job, JsonTypeInfo<T> type) =>
        Progress(Checked(job), PlainValues.OfJob(type));

    /// <summary>Saves progress.</summary>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask HeartbeatAsync<T>(
        this JobClaim job,
        T progress,
        CancellationToken cancellationToken = default
    ) => Checked(job).HeartbeatAsync(PlainValues.OfJob<T>().Write(progress), cancellationToken);

    /// <summary>Saves progress.</summary>
    public static ValueTask HeartbeatAsync<T>(
        this JobClaim job,
        T progress,
        JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default
    ) => Checked(job).HeartbeatAsync(PlainValues.OfJob(type).Write(progress), cancellationToken);

    /// <summary>Saves progress together with the writes of that step.</summary>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<TransactionResult> HeartbeatAsync<T>(
        this JobClaim job,
        T progress,
        Action<TransactionBuilder> build,
        CancellationToken cancellationToken = default
    ) => Checked(job).HeartbeatAsync(PlainValues.OfJob<T>().Write(progress), build, cancellationToken);

    /// <summary>Saves progress together with the writes of that step.</summary>
    [OverloadResolutionPriority(1)]
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<TransactionResult> HeartbeatAsync<T>(
        this JobClaim job,
        T progress,
        Func<TransactionBuilder, Task> build,
        CancellationToken cancellationToken = default
    ) => Checked(job).HeartbeatAsync(PlainValues.OfJob<T>().Write(progress), build, cancellationToken);

    /// <summary>Saves progress together with the writes of that step.</summary>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    public static ValueTask<TransactionResult> HeartbeatAsync<T>(
        this JobClaim job,
        T progress,
        Func<TransactionBuilder, ValueTask> build,
        CancellationToken cancellationToken = default
    ) => Checked(job).HeartbeatAsync(PlainValues.OfJob<T>().Write(progress), build, cancellationToken);

    /// <summary>Saves progress together with the writes of that step.</summary>
    public static ValueTask<TransactionResult> HeartbeatAsync<T>(
        this JobClaim job,
        T progress,
        JsonTypeInfo<T> type,
        Action<TransactionBuilder> build,
        CancellationToken cancellationToken = default
    ) => Checked(job).HeartbeatAsync(PlainValues.OfJob(type).Write(progress), build, cancellationToken);

    /// <summary>Saves progress together with the writes of that step.</summary>
    [OverloadResolutionPriority(1)]
    public static ValueTask<TransactionResult> HeartbeatAsync<T>(
        this JobClaim job,
        T progress,
        JsonTypeInfo<T> type,
        Func<TransactionBuilder, Task> build,
        CancellationToken cancellationToken = default
    ) => Checked(job).HeartbeatAsync(PlainValues.OfJob(type).Write(progress), build, cancellationToken);

    /// <summary>Saves progress together with the writes of that step.</summary>
    public static ValueTask<TransactionResult> HeartbeatAsync<T>(
        this JobClaim job,
        T progress,
        JsonTypeInfo<T> type,
        Func<TransactionBuilder, ValueTask> build,
        CancellationToken cancellationToken = default
    ) => Checked(job).HeartbeatAsync(PlainValues.OfJob(type).Write(progress), build, cancellationToken);

    private static T Payload<T>(JobClaim job, ILoomSerializer<T> serializer) =>
        serializer.Read(job.Held.Keys.Payload.Text(job.Id), job.Payload);

    private static T? Progress<T>(JobClaim job, ILoomSerializer<T> serializer) =>
        job.Progress.IsEmpty ? default : serializer.Read(job.Held.Keys.Progress.Text(job.Id), job.Progress);

    private static TOwner Checked<TOwner>(TOwner owner)
    {
        ArgumentNullException.ThrowIfNull(owner);
        return owner;
    }
}
