namespace Loom.LowLevel;

/// <summary>What a put has written.</summary>
public sealed record PutResult : OperationResult
{
    /// <summary>The revision of the put.</summary>
    public required Revision Revision { get; init; }

    /// <summary>
    /// The key as it was before, if it existed and <see cref="PutOperation.IncludePrevious"/> was set.
    /// </summary>
    public KeyValue? Previous { get; init; }

    /// <summary>
    /// Whether the first response was lost, and Loom has learnt the outcome by a retry. The write was applied once, but
    /// <see cref="Previous"/> is null then.
    /// </summary>
    public bool WasConfirmedByRetry { get; init; }
}
