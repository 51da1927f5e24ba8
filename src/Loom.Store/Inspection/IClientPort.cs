using Loom.Raft;

namespace Loom.Store.Inspection;

/// <summary>What the host of a client port adds to the report of its member.</summary>
internal interface IClientPort
{
    /// <summary>What an operator should mend about this port.</summary>
    IReadOnlyList<string> Warnings { get; }

    /// <summary>Where clients reach a member.</summary>
    IReadOnlyList<string> UrlsOf(Member member, RaftNodeStatus raft);

    /// <summary>For root only. Null: the port has not started.</summary>
    PortReport? Examine();
}
