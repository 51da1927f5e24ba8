namespace Loom;

/// <summary>Result of a delete.</summary>
public sealed record DeleteResult : OperationResult
{
    /// <summary>Revision inside the transaction after this operation.</summary>
    public required Revision Revision { get; init; }

    /// <summary>Number of keys deleted.</summary>
    public required long DeletedCount { get; init; }

    /// <summary>The previous pairs if asked for.</summary>
    public IReadOnlyList<KeyValue> Previous { get; init; } = [];

    /// <summary>
    /// This response settles a retry: revision and count are those of the first application, the
    /// previous pairs are not known any more.
    /// </summary>
    public bool Deduplicated { get; init; }
}
