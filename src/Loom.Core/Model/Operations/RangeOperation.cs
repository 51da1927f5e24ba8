namespace Loom.LowLevel;

/// <summary>
/// Reads a range as one operation of a <see cref="Transaction"/>. It sees the writes of the operations before it.
/// </summary>
public sealed record RangeOperation : Operation
{
    /// <summary>Creates the operation. Its result is a <see cref="RangeResult"/>.</summary>
    public RangeOperation(RangeQuery query) => Query = query;

    /// <summary>What to read.</summary>
    public RangeQuery Query { get; init; }
}
