using System.Text.Json;

namespace Loom.Store;

/// <summary>A job with its data, read at one revision.</summary>
/// <param name="Info">State, attempts and times.</param>
/// <param name="Payload">What was enqueued. Empty for a job that is done, unless it is a step.</param>
/// <param name="Progress">What a worker reported last. Empty if none has, and for a job that is done.</param>
public sealed record JobDetails(JobInfo Info, ReadOnlyMemory<byte> Payload, ReadOnlyMemory<byte> Progress)
{
    /// <summary>What the handler gave to <see cref="JobClaim.SetResult"/>. Empty if nothing, and until the job is done.</summary>
    public ReadOnlyMemory<byte> Result { get; init; }

    /// <summary>Those of the store that it was read from.</summary>
    internal JsonSerializerOptions? JsonOptions { get; init; }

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
