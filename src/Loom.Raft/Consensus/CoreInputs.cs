namespace Loom.Raft.Consensus;

/// <summary>Facts that the driver finds out and the core only reads. The driver sets them between two steps.</summary>
internal sealed class CoreInputs
{
    /// <summary>
    /// The silence after which the failure detector would now suspect the leader, in ns. The member reports it to its
    /// leader.
    /// </summary>
    public long MeasuredTimeout { get; set; } = long.MaxValue;

    /// <summary>
    /// True if this replica cannot serve its data, because that is wrong (rule S5), lost, or still being copied from
    /// another member. The member votes all the same. It tells the leader, which then moves no other member's vote to
    /// it (rule E7).
    /// </summary>
    public bool LacksState { get; set; }

    /// <summary>
    /// This member and those that it has a connection with, as bits by position in the configuration. The member
    /// reports them to the leader, which may be cut off from a member that others still hear (rule E8).
    /// </summary>
    public ulong Hears { get; set; }

    /// <summary>
    /// The members whose clocks are not known to run at the same rate as this one's. As a leader, this member grants
    /// them no read lease, and does not count their promises (rule G8).
    /// </summary>
    public IReadOnlyList<MemberId> DoubtedClocks { get; set; } = [];
}
