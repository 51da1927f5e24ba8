namespace Loom;

/// <summary>Result of a range query, at one consistent revision.</summary>
public sealed record RangeResult : OperationResult
{
    /// <summary>The store's current revision at the time of the read (also when an old one was read).</summary>
    public required Revision Revision { get; init; }

    /// <summary>The pairs.</summary>
    public IReadOnlyList<KeyValue> KeyValues { get; init; } = [];

    /// <summary>More than Limit matched.</summary>
    public bool HasMore { get; init; }

    /// <summary>Keys in the range, ignoring limit and filters.</summary>
    public required long TotalCount { get; init; }
}
