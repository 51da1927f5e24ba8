namespace Loom.LowLevel;

/// <summary>
/// Refuses the whole transaction with <see cref="LoomErrorCode.Conflict"/> if its branch is taken. Nothing is applied
/// then. In the failure branch of a nested transaction, it makes that transaction's conditions required.
/// </summary>
public sealed record ConflictOperation : Operation;
