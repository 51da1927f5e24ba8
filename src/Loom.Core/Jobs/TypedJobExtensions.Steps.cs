using Loom.Store.Records;

namespace Loom.Store;

// Steps and their results.
public static partial class TypedJobExtensions
{
    /// <summary>Adds a step that waits for the steps named in <paramref name="after"/>. Returns its name.</summary>
    public static string Add<T>(
        this JobGraph graph,
        string name,
        T payload,
        IEnumerable<string>? after = null,
        JobOptions? options = null
    ) =>
        Checked(graph)
            .AddTyped<T>(
                Checked(name),
                StoreJson.Of<T>(Checked(graph).TakeJsonOptions()).Write(payload),
                after,
                options
            );

    /// <summary>Sets the step that runs once when the graph has failed for good.</summary>
    public static void OnFailure<T>(this JobGraph graph, T payload, JobOptions? options = null) =>
        Checked(graph)
            .AddTyped<T>(null, StoreJson.Of<T>(Checked(graph).TakeJsonOptions()).Write(payload), null, options);

    /// <summary>Sets what the completion stores as the job's result.</summary>
    public static void SetResult<T>(this JobClaim job, T result) =>
        Checked(job).SetResult(StoreJson.Of<T>(Checked(job).Held.Store.JsonOptions).Write(result));

    /// <summary>The result of another step. The default of the type if it has set none, or this is the step for failures and it is not done.</summary>
    /// <exception cref="InvalidOperationException">That step is not done, because this one does not wait for it.</exception>
    /// <exception cref="ArgumentException">This job is no step, or its graph has no such step.</exception>
    public static ValueTask<T?> GetResultAsync<T>(
        this JobClaim job,
        string step,
        CancellationToken cancellationToken = default
    ) => ResultAsync(Checked(job), step, StoreJson.Of<T>(Checked(job).Held.Store.JsonOptions), cancellationToken);

    /// <summary>The job's result. The default of the type if it has set none.</summary>
    /// <exception cref="InvalidOperationException">The job is not done. The message has its state and its last error.</exception>
    /// <exception cref="LoomException">The result is no value of this type.</exception>
    public static T? GetResult<T>(this JobDetails job) =>
        Result(Checked(job), StoreJson.Of<T>(Checked(job).JsonOptions));

    private static T? Result<T>(JobDetails job, ILoomSerializer<T> serializer) =>
        job.Info.State != JobState.Done
            ? throw new InvalidOperationException(
                $"The job {job.Info.Id} has no result: its state is {job.Info.State}. Check Info.State first. Last error: {job.Info.Error ?? "none"}"
            )
        : job.Result.IsEmpty ? default
        : serializer.Read(job.Info.Id, job.Result);

    private static async ValueTask<T?> ResultAsync<T>(
        JobClaim job,
        string step,
        ILoomSerializer<T> serializer,
        CancellationToken token
    ) =>
        await job.GetResultAsync(step, token).ConfigureAwait(false) is { IsEmpty: false } result
            ? serializer.Read(step, result)
            : default;
}
