namespace Loom;

/// <summary>What an enqueue has done.</summary>
public sealed record EnqueueResult
{
    /// <summary>The job's id: <see cref="JobOptions.Key"/>, or a new one.</summary>
    public required string Id { get; init; }

    /// <summary>False, and nothing changed: the queue has a job with this key.</summary>
    public required bool WasAdded { get; init; }
}
