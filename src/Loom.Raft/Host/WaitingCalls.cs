namespace Loom.Raft.Host;

/// <summary>The callers that wait for a response of the loop.</summary>
internal sealed class WaitingCalls
{
    /// <summary>Transfers that may be pending (P5); one more is refused.</summary>
    public const int MaxTransfers = 16;

    public CallRegistry<ProposalResult> Proposals { get; } = new();

    public CallRegistry<long> Reads { get; } = new();

    /// <summary>
    /// Few: a caller that asks while a transfer is under way only joins it. A call that its caller left holds its place until it
    /// has its result.
    /// </summary>
    public CallRegistry<bool> Transfers { get; } = new(MaxTransfers);

    /// <summary>Changes of the members that may be pending (P5); one more is refused.</summary>
    public CallRegistry<bool> Changes { get; } = new(MaxTransfers);

    /// <summary>The loop responds no more: all who wait are told, and all who come.</summary>
    /// <param name="unknown">For writes that may have been applied.</param>
    /// <param name="notApplied">For all other calls.</param>
    public void FailAll(Exception unknown, Exception notApplied)
    {
        Proposals.FailAll(unknown, notApplied);
        Reads.FailAll(notApplied, notApplied);
        Transfers.FailAll(notApplied, notApplied);
        Changes.FailAll(unknown, notApplied);
    }
}
