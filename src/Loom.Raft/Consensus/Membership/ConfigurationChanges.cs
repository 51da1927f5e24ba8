using Loom.Raft.Consensus.ReadLeases;
using Loom.Raft.Model;

namespace Loom.Raft.Consensus.Membership;

/// <summary>
/// Changes the configuration on the leader (E4): one change at a time, through a joint configuration where the voters
/// change (<see cref="JointConsensus"/>), which the leader leaves by itself. A leader that would not vote any more then
/// hands over instead (<see cref="Succession"/>).
/// </summary>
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
    /// One change at a time, after an entry of this term has committed: before that a former leader's change, which
    /// this log does not hold, may still be under way.
    /// </summary>
    private bool MayChange => state.Commit >= log.FirstOfTerm && IsLastCommitted && !transfer.IsActive;

    private bool IsLastCommitted => state.Configurations.Index <= state.Commit;

    /// <summary>A new term.</summary>
    public void Begin() => succession.Begin();

    /// <summary>Appends the configuration, or the joint one that leads to it. False: not now, or never.</summary>
    public bool TryBegin(Configuration wanted)
    {
        if (!MayChange || JointConsensus.Towards(state.Quorum.Configuration, wanted) is not { } next)
        {
            return false;
        }

        Append(next);
        return true;
    }

    /// <summary>Leaves a joint configuration that is committed by its own rule. True: something was appended.</summary>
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
