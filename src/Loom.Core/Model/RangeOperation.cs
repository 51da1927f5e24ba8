namespace Loom.LowLevel;

/// <summary>Reads a range, seeing the writes of earlier operations of the same transaction.</summary>
/// <param name="Query">The query.</param>
public sealed record RangeOperation(RangeQuery Query) : Operation;
