namespace Loom.LowLevel;

/// <summary>
/// Aborts the whole transaction with <see cref="LoomErrorCode.Conflict"/> if the store reaches this operation, so that
/// nothing is applied. Put it into the failure branch of a nested transaction to abort unless its conditions hold.
/// </summary>
public sealed record ConflictOperation : Operation;
