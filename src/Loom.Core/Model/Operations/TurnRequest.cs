namespace Loom.Core.Model;

/// <summary>
/// A request about a place in the queue of turns, in which processes wait to change the same keys (rule X5). It travels
/// with a transaction. A transaction that only joins or leaves the queue has no conditions and no operations.
/// </summary>
/// <remarks>
/// The response to a join or a renewal is <see cref="TransactionResult.PlacesAhead"/>.
/// </remarks>
/// <param name="Ticket">A random number that is the same in all steps of one turn.</param>
/// <param name="Step">What becomes of the place.</param>
/// <param name="Keys">The keys and ranges that other writers should leave alone during the turn.</param>
internal sealed record TurnRequest(long Ticket, TurnStep Step, IReadOnlyList<KeyRange> Keys)
{
    /// <summary>
    /// How long a process keeps its place among those that wait to write the same keys, unless it renews that place. So
    /// a process that dies holds the others up no longer than this.
    /// </summary>
    public const int LifetimeMilliseconds = 1000;

    /// <summary>
    /// How long a request for a place among the writers of the same keys waits at most. It then returns even if other
    /// processes are still ahead, so that the next request renews the place in time.
    /// </summary>
    public const int RenewalMilliseconds = 250;

    /// <summary>
    /// How long one process may hold the other writers of its keys back at most. A write that is held back this long
    /// still ends within the default timeout of a client.
    /// </summary>
    public const int MaxTurnMilliseconds = 5000;

    public const int MaxKeys = 20_000;

    /// <summary>Whether the request takes or renews a place, and then waits for the turn.</summary>
    public bool WantsPlace => Step is TurnStep.JoinIfContended or TurnStep.Join or TurnStep.Renew;
}
