namespace Loom;

/// <summary>What a delete has removed.</summary>
public sealed record DeleteResult : OperationResult
{
    /// <summary>The revision of the store after the delete.</summary>
    public required Revision Revision { get; init; }

    /// <summary>The number of keys that were deleted.</summary>
    public required long DeletedCount { get; init; }

    /// <summary>The deleted keys with their values, if <see cref="DeleteOperation.IncludePrevious"/> was set.</summary>
    public IReadOnlyList<KeyValue> Previous { get; init; } = [];

    /// <summary>
    /// Whether the first response was lost, and Loom has learnt the outcome by a retry. The write was applied once, but
    /// <see cref="Previous"/> is empty then.
    /// </summary>
    public bool WasConfirmedByRetry { get; init; }
}
