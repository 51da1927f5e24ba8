using Loom.Raft;

namespace Loom.Store.Inspection;

/// <summary>Supplies what the server of a member's client port adds to that member's report.</summary>
internal interface IClientPort
{
    /// <summary>What an operator should fix about this port.</summary>
    IReadOnlyList<string> Warnings { get; }

    /// <summary>Returns the URLs at which clients reach a member.</summary>
    IReadOnlyList<string> UrlsOf(Member member, RaftNodeStatus raft);

    /// <summary>Returns the details of the port that only root may see, or null if the port has not started.</summary>
    PortReport? Examine();
}
