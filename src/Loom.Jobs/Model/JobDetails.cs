using System.Text.Json;
using Loom.Core.Model;

namespace Loom.Jobs;

/// <summary>A job with its payload, progress and result, as they were at one revision of the store.</summary>
public sealed record JobDetails : ILoomResult
{
    /// <summary>The state, attempts and times of the job.</summary>
    public required JobInfo Info { get; init; }

    /// <summary>The enqueued payload as bytes. It is empty once the job is done.</summary>
    public ReadOnlyMemory<byte> Payload { get; init; }

    /// <summary>
    /// The progress that a handler saved last, as bytes. It is empty if none was saved, and once the job is done.
    /// </summary>
    public ReadOnlyMemory<byte> Progress { get; init; }

    /// <summary>
    /// The value that the handler gave to <see cref="JobContext.SetResult{T}"/>, as bytes. It is empty until the job is
    /// done, if the handler set none, and after <see cref="JobWorkerOptions.DoneRetention"/>.
    /// </summary>
    public ReadOnlyMemory<byte> Result { get; init; }

    /// <summary>The JSON options of the store from which the job was read.</summary>
    internal JsonSerializerOptions? JsonOptions { get; init; }

    /// <summary>Whether the job's retention has ended, and the queue only remembers that it is done.</summary>
    internal bool IsOnlyId { get; init; }

    /// <summary>Deserializes the payload, for example to inspect a dead job.</summary>
    /// <exception cref="LoomException">
    /// UnreadableRecord: the job is of another kind, or the type cannot hold the whole payload, as after a rename.
    /// </exception>
    /// <exception cref="InvalidOperationException">The job is done, so its payload was deleted.</exception>
    public T GetPayload<T>()
    {
        JobKindAttribute.Require<T>(Info.Id, Info.Kind);
        return Info.State == JobState.Done && Payload.IsEmpty
            ? throw new InvalidOperationException(
                $"The job {Info.Id} is done, so its payload is deleted. Keep what you need with SetResult."
            )
            : JobValues.Read<T>($"The payload of the job {Info.Id}", Payload, JsonOptions);
    }

    /// <summary>Deserializes the result of a job that is done.</summary>
    /// <returns>The result, or the default of the type if the handler set none.</returns>
    /// <exception cref="InvalidOperationException">
    /// The job is not done, or its result was deleted after <see cref="JobWorkerOptions.DoneRetention"/>. The message
    /// says which.
    /// </exception>
    /// <exception cref="LoomException">
    /// UnreadableRecord: the type cannot hold the whole result, as after a rename.
    /// </exception>
    public T? GetResult<T>()
    {
        if (Info.State != JobState.Done)
        {
            throw new InvalidOperationException(
                $"The job {Info.Id} has no result: its state is {Info.State}. Check Info.State first. Last error: {Info.Error ?? "none"}"
            );
        }

        if (IsOnlyId)
        {
            throw new InvalidOperationException(
                $"The job {Info.Id} was done at {Info.EndedAt:u}, and its result is deleted. To keep results longer, raise JobWorkerOptions.DoneRetention."
            );
        }

        return Result.IsEmpty ? default : JobValues.Read<T>($"The result of the job {Info.Id}", Result, JsonOptions);
    }

    /// <summary>Compares all properties, and the bytes by their contents.</summary>
    public bool Equals(JobDetails? other) =>
        other is not null
        && Info == other.Info
        && Payload.Span.SequenceEqual(other.Payload.Span)
        && Progress.Span.SequenceEqual(other.Progress.Span)
        && Result.Span.SequenceEqual(other.Result.Span);

    /// <inheritdoc/>
    public override int GetHashCode() => Info.GetHashCode();
}
