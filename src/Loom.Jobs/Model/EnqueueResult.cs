namespace Loom.Jobs;

/// <summary>The result of an enqueue: the job's id, and whether the job was added.</summary>
public sealed record EnqueueResult
{
    /// <summary>The id of the job: <see cref="JobOptions.Id"/>, or one that Loom has generated.</summary>
    public required string Id { get; init; }

    /// <summary>Whether the job was added. It is false if the queue has kept an existing job with this id.</summary>
    public required bool WasAdded { get; init; }
}
