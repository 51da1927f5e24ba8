namespace Loom;

/// <summary>The keys of a range, all read at one revision.</summary>
public sealed record RangeResult : OperationResult
{
    /// <summary>The store's current revision at the time of the read (also when an old one was read).</summary>
    public required Revision Revision { get; init; }

    /// <summary>The keys that were read, with their values.</summary>
    public IReadOnlyList<KeyValue> KeyValues { get; init; } = [];

    /// <summary>Whether the range has more matching keys than <see cref="RangeQuery.Limit"/> allowed.</summary>
    public bool HasMore { get; init; }

    /// <summary>The number of keys in the whole range, whatever the limit and the filters of the query.</summary>
    public required long TotalCount { get; init; }
}
