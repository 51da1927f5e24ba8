namespace Loom.Raft.Consensus;

/// <summary>What the driver has found out, and the core only reads. The driver sets it between two steps.</summary>
internal sealed class CoreInputs
{
    /// <summary>The silence after which the failure detector would suspect the leader now, ns. The member tells its leader.</summary>
    public long MeasuredTimeout { get; set; } = long.MaxValue;

    /// <summary>
    /// The data of this replica cannot be served: wrong (S5), lost, or being copied from another member. It votes all the
    /// same, and tells the leader, which then gives it no other member's vote (E7).
    /// </summary>
    public bool LacksState { get; set; }

    /// <summary>
    /// The members that this one has a connection with, and itself: bits by position in the configuration. It tells the
    /// leader, which may be cut off from a member that others hear (E8).
    /// </summary>
    public ulong Hears { get; set; }

    /// <summary>
    /// The members whose clocks are not known to run like this one. As a leader, this member grants them no read lease,
    /// and does not count their promises (G8).
    /// </summary>
    public IReadOnlyList<MemberId> DoubtedClocks { get; set; } = [];
}
