namespace Loom.LowLevel;

/// <summary>A nested transaction.</summary>
/// <param name="Transaction">It.</param>
public sealed record NestedOperation(Transaction Transaction) : Operation;
