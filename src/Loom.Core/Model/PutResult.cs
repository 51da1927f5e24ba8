namespace Loom.LowLevel;

/// <summary>Result of a put.</summary>
public sealed record PutResult : OperationResult
{
    /// <summary>Revision inside the transaction after this operation.</summary>
    public required Revision Revision { get; init; }

    /// <summary>The previous pair if asked for and there was one.</summary>
    public KeyValue? Previous { get; init; }

    /// <summary>
    /// This response settles a retry: the revision is that of the first application, the previous
    /// pair is not known any more.
    /// </summary>
    public bool Deduplicated { get; init; }
}
