namespace Loom.Raft.Host;

/// <summary>The calls that wait for a result from the loop, by kind.</summary>
internal sealed class WaitingCalls
{
    /// <summary>
    /// The max number of pending transfers of leadership, and also of membership changes. A further call is refused
    /// (rule P5).
    /// </summary>
    public const int MaxTransfers = 16;

    public CallRegistry<ProposalResult> Proposals { get; } = new();

    public CallRegistry<long> Reads { get; } = new();

    /// <summary>
    /// The pending transfers of leadership. Few are needed, because a call during a transfer only joins it. A cancelled
    /// call keeps its place until it has its result.
    /// </summary>
    public CallRegistry<bool> Transfers { get; } = new(MaxTransfers);

    /// <summary>The pending membership changes.</summary>
    public CallRegistry<bool> Changes { get; } = new(MaxTransfers);

    /// <summary>Fails all waiting calls and all later ones, because the loop no longer responds.</summary>
    /// <param name="unknown">The error for waiting writes and membership changes, which may have been applied.</param>
    /// <param name="notApplied">The error for all other calls.</param>
    public void FailAll(Exception unknown, Exception notApplied)
    {
        Proposals.FailAll(unknown, notApplied);
        Reads.FailAll(notApplied, notApplied);
        Transfers.FailAll(notApplied, notApplied);
        Changes.FailAll(unknown, notApplied);
    }
}
