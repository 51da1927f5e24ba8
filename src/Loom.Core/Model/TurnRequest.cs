namespace Loom.Store.Model;

/// <summary>
/// Names a place in the queue in which processes wait to change the same keys (X5). It travels with a transaction. One
/// that only joins or leaves the queue has no conditions and no operations.
/// </summary>
/// <remarks>
/// The result of a join has <see cref="TransactionResult.Succeeded"/> if no place is ahead of this one any more. Its
/// <see cref="TransactionResult.Sum"/> is 1 if the place was taken, and 0 if none was needed.
/// </remarks>
/// <param name="Ticket">A random number that is the same in all steps of one turn.</param>
/// <param name="Step">What becomes of the place.</param>
/// <param name="Keys">For a join, the keys and ranges that other writers should leave alone during the turn.</param>
internal sealed record TurnRequest(long Ticket, TurnStep Step, IReadOnlyList<KeyRange> Keys)
{
    /// <summary>A place ends after this time without a join. So a process that dies holds the others up no longer.</summary>
    public const int LifetimeMilliseconds = 1000;

    /// <summary>A join returns after this time even if others are still ahead, so that the next one comes in time.</summary>
    public const int RenewalMilliseconds = 250;

    /// <summary>No turn lasts longer. A write that is held back so long still ends within the default timeout of a client.</summary>
    public const int MaxTurnMilliseconds = 5000;

    public const int MaxKeys = 20_000;

    public bool IsJoin => Step is TurnStep.JoinIfContended or TurnStep.Join;
}
