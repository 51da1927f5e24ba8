using System.Runtime.CompilerServices;
using Loom.Store.Records;

namespace Loom.Store;

// Values as JSON. These overloads have the lowest priority, because a type parameter would also take bytes.
public sealed partial class JobClaim
{
    /// <summary>The job's payload.</summary>
    /// <exception cref="LoomException">The payload is no value of this type, or the job is of another kind.</exception>
    public T GetPayload<T>()
    {
        JobKindAttribute.Require<T>(Id, Held.Record.Kind);
        return Json<T>().Read(Held.Keys.Payload.Text(Id), Payload);
    }

    /// <summary>The job's last progress. The default of the type if none was saved.</summary>
    /// <exception cref="LoomException">The progress is no value of this type.</exception>
    public T? GetProgress<T>() => Progress.IsEmpty ? default : Json<T>().Read(Held.Keys.Progress.Text(Id), Progress);

    /// <summary>Saves progress.</summary>
    [OverloadResolutionPriority(-2)]
    public ValueTask HeartbeatAsync<T>(T progress, CancellationToken cancellationToken = default) =>
        HeartbeatAsync(Json<T>().Write(progress), cancellationToken);

    /// <summary>Saves progress together with the writes of that step.</summary>
    [OverloadResolutionPriority(-2)]
    public ValueTask<TransactionResult> HeartbeatAsync<T>(
        T progress,
        Action<TransactionBuilder> build,
        CancellationToken cancellationToken = default
    ) => CommitStepAsync(Json<T>().Write(progress), build, cancellationToken);

    /// <summary>Saves progress together with the writes of that step.</summary>
    [OverloadResolutionPriority(-1)]
    public ValueTask<TransactionResult> HeartbeatAsync<T>(
        T progress,
        Func<TransactionBuilder, Task> build,
        CancellationToken cancellationToken = default
    ) => CommitStepAsync(Json<T>().Write(progress), build, cancellationToken);

    /// <summary>Saves progress together with the writes of that step.</summary>
    [OverloadResolutionPriority(-2)]
    public ValueTask<TransactionResult> HeartbeatAsync<T>(
        T progress,
        Func<TransactionBuilder, ValueTask> build,
        CancellationToken cancellationToken = default
    ) => CommitStepAsync(Json<T>().Write(progress), build, cancellationToken);

    /// <summary>Sets what the completion stores as the job's result.</summary>
    [OverloadResolutionPriority(-1)]
    public void SetResult<T>(T result) => SetResult(Json<T>().Write(result));

    /// <summary>The result of another step. The default of the type if it has set none, or this is the step for failures and it is not done.</summary>
    /// <exception cref="InvalidOperationException">That step is not done, because this one does not wait for it.</exception>
    /// <exception cref="ArgumentException">This job is no step, or its graph has no such step.</exception>
    public async ValueTask<T?> GetResultAsync<T>(string step, CancellationToken cancellationToken = default) =>
        await GetResultAsync(step, cancellationToken).ConfigureAwait(false) is { IsEmpty: false } result
            ? Json<T>().Read(step, result)
            : default;

    private ILoomSerializer<T> Json<T>() => StoreJson.Of<T>(Held.Store.JsonOptions);
}
