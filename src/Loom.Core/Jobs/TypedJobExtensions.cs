using System.Runtime.CompilerServices;
using Loom.Store.Records;

namespace Loom.Store;

/// <summary>
/// Payloads and progress as JSON; bytes stay as they are. A job gets the kind of its payload's type.
/// Durability and errors are those of the call with bytes.
/// The JSON is that of <see cref="ILoomStore.JsonOptions"/>.
/// </summary>
public static partial class TypedJobExtensions
{
    /// <summary>The queue of jobs with this name, which has 1 to 200 characters and no slash. It calls nothing yet.</summary>
    public static LoomJobs Jobs(this ILoomStore store, string queue) => new(store, queue);

    /// <summary>Adds a job to a transaction, and returns its id.</summary>
    public static string Enqueue<T>(
        this LoomJobs queue,
        TransactionBuilder transaction,
        T payload,
        JobOptions? options = null
    ) =>
        Checked(queue)
            .Enqueue(
                transaction,
                StoreJson.Of<T>(Checked(queue).JsonOptions).Write(payload),
                JobKindAttribute.Add<T>(options)
            );

    /// <summary>Enqueues a job by itself, and says whether its key was free.</summary>
    public static ValueTask<EnqueueResult> EnqueueAsync<T>(
        this LoomJobs queue,
        T payload,
        JobOptions? options = null,
        CancellationToken cancellationToken = default
    ) =>
        Checked(queue)
            .EnqueueAsync(
                StoreJson.Of<T>(Checked(queue).JsonOptions).Write(payload),
                JobKindAttribute.Add<T>(options),
                cancellationToken
            );

    /// <summary>Enqueues a job by itself, with the default options.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<EnqueueResult> EnqueueAsync<T>(
        this LoomJobs queue,
        T payload,
        CancellationToken cancellationToken
    ) => EnqueueAsync(queue, payload, options: null, cancellationToken);

    /// <summary>Enqueues many jobs in one transaction: all or none. Returns their ids, in order.</summary>
    /// <param name="queue">The queue.</param>
    /// <param name="payloads">With the default limits, some 3,000 small ones fit.</param>
    /// <param name="options">Gives the options of each job. Default: the defaults.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    public static ValueTask<IReadOnlyList<string>> EnqueueManyAsync<T>(
        this LoomJobs queue,
        IEnumerable<T> payloads,
        Func<T, JobOptions?>? options = null,
        CancellationToken cancellationToken = default
    ) => Many(queue, payloads, StoreJson.Of<T>(Checked(queue).JsonOptions), options, cancellationToken);

    /// <summary>Adds or changes a recurring job.</summary>
    public static ValueTask<JobSchedule> ScheduleAsync<T>(
        this LoomJobs queue,
        string name,
        string cron,
        T payload,
        JobScheduleOptions? options = null,
        CancellationToken cancellationToken = default
    ) =>
        Checked(queue)
            .ScheduleAsync(
                name,
                cron,
                StoreJson.Of<T>(Checked(queue).JsonOptions).Write(payload),
                JobScheduleOptions.For<T>(options),
                cancellationToken
            );

    /// <summary>The job's payload.</summary>
    /// <exception cref="LoomException">The payload is no value of this type, or the job is of another kind.</exception>
    public static T GetPayload<T>(this JobClaim job) =>
        Payload(Checked(job), StoreJson.Of<T>(Checked(job).Held.Store.JsonOptions));

    /// <summary>The payload of a job that was read, for example of a dead one.</summary>
    /// <exception cref="LoomException">The payload is no value of this type, or the job is of another kind.</exception>
    /// <exception cref="InvalidOperationException">The job is done, and its payload is deleted.</exception>
    public static T GetPayload<T>(this JobDetails job) =>
        Payload(Checked(job), StoreJson.Of<T>(Checked(job).JsonOptions));

    /// <summary>The job's last progress. The default of the type if none was saved.</summary>
    /// <exception cref="LoomException">The progress is no value of this type.</exception>
    public static T? GetProgress<T>(this JobClaim job) =>
        Progress(Checked(job), StoreJson.Of<T>(Checked(job).Held.Store.JsonOptions));

    /// <summary>Saves progress.</summary>
    public static ValueTask HeartbeatAsync<T>(
        this JobClaim job,
        T progress,
        CancellationToken cancellationToken = default
    ) =>
        Checked(job)
            .HeartbeatAsync(StoreJson.Of<T>(Checked(job).Held.Store.JsonOptions).Write(progress), cancellationToken);

    /// <summary>Saves progress together with the writes of that step.</summary>
    public static ValueTask<TransactionResult> HeartbeatAsync<T>(
        this JobClaim job,
        T progress,
        Action<TransactionBuilder> build,
        CancellationToken cancellationToken = default
    ) =>
        Checked(job)
            .HeartbeatAsync(
                StoreJson.Of<T>(Checked(job).Held.Store.JsonOptions).Write(progress),
                build,
                cancellationToken
            );

    /// <summary>Saves progress together with the writes of that step.</summary>
    [OverloadResolutionPriority(1)]
    public static ValueTask<TransactionResult> HeartbeatAsync<T>(
        this JobClaim job,
        T progress,
        Func<TransactionBuilder, Task> build,
        CancellationToken cancellationToken = default
    ) =>
        Checked(job)
            .HeartbeatAsync(
                StoreJson.Of<T>(Checked(job).Held.Store.JsonOptions).Write(progress),
                build,
                cancellationToken
            );

    /// <summary>Saves progress together with the writes of that step.</summary>
    public static ValueTask<TransactionResult> HeartbeatAsync<T>(
        this JobClaim job,
        T progress,
        Func<TransactionBuilder, ValueTask> build,
        CancellationToken cancellationToken = default
    ) =>
        Checked(job)
            .HeartbeatAsync(
                StoreJson.Of<T>(Checked(job).Held.Store.JsonOptions).Write(progress),
                build,
                cancellationToken
            );

    private static ValueTask<IReadOnlyList<string>> Many<T>(
        LoomJobs queue,
        IEnumerable<T> payloads,
        ILoomSerializer<T> serializer,
        Func<T, JobOptions?>? options,
        CancellationToken token
    ) =>
        Checked(queue)
            .EnqueueManyAsync(
                Checked(payloads)
                    .Select(one =>
                        ((ReadOnlyMemory<byte>)serializer.Write(one), JobKindAttribute.Add<T>(options?.Invoke(one)))
                    ),
                token
            );

    private static T Payload<T>(JobClaim job, ILoomSerializer<T> serializer)
    {
        RequireKind<T>(job.Id, job.Held.Record.Kind);
        return serializer.Read(job.Held.Keys.Payload.Text(job.Id), job.Payload);
    }

    private static T Payload<T>(JobDetails job, ILoomSerializer<T> serializer)
    {
        RequireKind<T>(job.Info.Id, job.Info.Kind);
        return job is { Info.State: JobState.Done, Payload.IsEmpty: true }
            ? throw new InvalidOperationException(
                $"The job {job.Info.Id} is done, so its payload is deleted. Keep what you need with SetResult."
            )
            : serializer.Read(job.Info.Id, job.Payload);
    }

    private static void RequireKind<T>(string id, string? stored)
    {
        if (stored is not null && JobKindAttribute.Of<T>() is { } asked && stored != asked)
        {
            throw new LoomException(
                LoomErrorCode.UnreadableRecord,
                $"The job {id} is of the kind '{stored}', and {typeof(T).Name} is of the kind '{asked}'. Nothing was applied. If the type was renamed, give it [JobKind(\"{stored}\")]."
            );
        }
    }

    private static T? Progress<T>(JobClaim job, ILoomSerializer<T> serializer) =>
        job.Progress.IsEmpty ? default : serializer.Read(job.Held.Keys.Progress.Text(job.Id), job.Progress);

    private static TOwner Checked<TOwner>(TOwner owner)
    {
        ArgumentNullException.ThrowIfNull(owner);
        return owner;
    }
}
