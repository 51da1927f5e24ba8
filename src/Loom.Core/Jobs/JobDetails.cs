using System.Text.Json;
using Loom.Store.Records;

namespace Loom;

/// <summary>A job with its data, read at one revision.</summary>
/// <param name="Info">State, attempts and times.</param>
/// <param name="Payload">What was enqueued. Empty for a job that is done.</param>
/// <param name="Progress">What a worker reported last. Empty if none has, and for a job that is done.</param>
public sealed record JobDetails(JobInfo Info, ReadOnlyMemory<byte> Payload, ReadOnlyMemory<byte> Progress)
{
    /// <summary>What the handler gave to <see cref="JobClaim.SetResult{T}"/>. Empty if nothing, and until the job is done.</summary>
    public ReadOnlyMemory<byte> Result { get; init; }

    /// <summary>Those of the store that it was read from.</summary>
    internal JsonSerializerOptions? JsonOptions { get; init; }

    /// <summary>The payload, for example of a dead job.</summary>
    /// <exception cref="LoomException">The payload is no value of this type, or the job is of another kind.</exception>
    /// <exception cref="InvalidOperationException">The job is done, and its payload is deleted.</exception>
    public T GetPayload<T>()
    {
        JobKindAttribute.Require<T>(Info.Id, Info.Kind);
        return Info.State == JobState.Done && Payload.IsEmpty
            ? throw new InvalidOperationException(
                $"The job {Info.Id} is done, so its payload is deleted. Keep what you need with SetResult."
            )
            : StoreJson.Of<T>(JsonOptions).Read(Info.Id, Payload);
    }

    /// <summary>The job's result. The default of the type if it has set none.</summary>
    /// <exception cref="InvalidOperationException">The job is not done. The message has its state and its last error.</exception>
    /// <exception cref="LoomException">The result is no value of this type.</exception>
    public T? GetResult<T>() =>
        Info.State != JobState.Done
            ? throw new InvalidOperationException(
                $"The job {Info.Id} has no result: its state is {Info.State}. Check Info.State first. Last error: {Info.Error ?? "none"}"
            )
        : Result.IsEmpty ? default
        : StoreJson.Of<T>(JsonOptions).Read(Info.Id, Result);

    /// <summary>The same job: the bytes count, not where they are.</summary>
    public bool Equals(JobDetails? other) =>
        other is not null
        && Info == other.Info
        && Payload.Span.SequenceEqual(other.Payload.Span)
        && Progress.Span.SequenceEqual(other.Progress.Span)
        && Result.Span.SequenceEqual(other.Result.Span);

    /// <inheritdoc/>
    public override int GetHashCode() => Info.GetHashCode();
}
