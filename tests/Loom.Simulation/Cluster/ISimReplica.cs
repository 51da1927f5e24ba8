using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;

namespace Loom.Simulation.Cluster;

/// <summary>What a client calls: a member, or an observer.</summary>
internal interface ISimReplica
{
    SimCluster Cluster { get; }

    int Number { get; }

    /// <summary>Counts processes.</summary>
    int Life { get; }

    bool IsUp { get; }

    long Applied { get; }

    /// <summary>The newest term that it knows.</summary>
    long Term { get; }

    /// <summary>The leased prefixes of its configuration, or an empty text if leases cover the whole state.</summary>
    string ReadLeaseScope => "";

    /// <summary>A read lease for exactly this scope that is valid now, or null.</summary>
    ReadLease? TakeReadLease(string scope = "");

    SimMember.Ticket Propose(byte[] payload, long timeout, Action<ProposalCompletion> completed);

    SimMember.Ticket ReadBarrier(
        long timeout,
        Action<ReadCompletion> completed,
        (long Term, long Index) leased = default
    );

    void Abandon(SimMember.Ticket ticket);

    RangeResult Range(RangeQuery query);
}
