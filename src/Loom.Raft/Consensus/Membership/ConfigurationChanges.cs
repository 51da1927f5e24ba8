using Loom.Raft.Consensus.ReadLeases;
using Loom.Raft.Model;

namespace Loom.Raft.Consensus.Membership;

/// <summary>Appends changes of the configuration on the leader, one at a time (rule E4).</summary>
/// <remarks>
/// A change of the voters goes through a joint configuration (<see cref="JointConsensus"/>), which the leader leaves by
/// itself once it is committed. A leader that would lose its vote by that step transfers leadership instead
/// (<see cref="Succession"/>).
/// </remarks>
internal sealed class ConfigurationChanges(
    CoreState state,
    LeaderLog log,
    Replicator replicator,
    LeadershipTransfer transfer,
    LeaderLeases leases
)
{
    private readonly Succession succession = new(state, replicator, transfer);

    /// <summary>
    /// True if the leader may append a configuration now: the last one is committed, and no transfer is under way. An
    /// entry of this term must be committed too, because until then a former leader's change that this log lacks may
    /// still be under way.
    /// </summary>
    private bool MayChange => state.Commit >= log.FirstOfTerm && IsLastCommitted && !transfer.IsActive;

    private bool IsLastCommitted => state.Configurations.Index <= state.Commit;

    /// <summary>Prepares for a new term in which this member leads.</summary>
    public void Begin() => succession.Begin();

    /// <summary>
    /// Appends the wanted configuration, or the joint one that leads to it. Returns false if no change may start now,
    /// or this change is impossible.
    /// </summary>
    public bool TryBegin(Configuration wanted)
    {
        if (!MayChange || JointConsensus.Towards(state.Quorum.Configuration, wanted) is not { } next)
        {
            return false;
        }

        Append(next);
        return true;
    }

    /// <summary>
    /// Appends the final configuration once the joint one is committed by both its halves, and returns whether it has
    /// appended anything.
    /// </summary>
    public bool TryLeaveJoint()
    {
        Configuration current = state.Quorum.Configuration;
        bool may = MayChange;
        if (!current.IsJoint || !may)
        {
            return false;
        }

        Configuration next = JointConsensus.Left(current);
        bool stays = next.Find(state.Self)?.Role == MemberRole.Voter;
        if (!stays)
        {
            succession.HandOver(next);
            return false;
        }

        Append(next);
        return true;
    }

    private void Append(Configuration next)
    {
        log.Append(EntryKind.Configuration, ConfigurationCodec.Encode(next));
        state.Configurations.Append(state.Log.LastIndex, next);
        replicator.Reconfigure();
        leases.OnConfiguration();
    }
}
