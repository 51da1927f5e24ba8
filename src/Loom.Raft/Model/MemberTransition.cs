namespace Loom.Raft.Model;

/// <summary>What a change of the members that is not committed yet does to one member.</summary>
internal enum MemberTransition
{
    None,

    /// <summary>The member becomes a voter. Its vote is already needed.</summary>
    GainsVote,

    /// <summary>The voter stays in the cluster without a vote. Its vote is still needed.</summary>
    LosesVote,

    /// <summary>The member is being removed. If it is a voter, its vote is still needed.</summary>
    Leaves,
}
