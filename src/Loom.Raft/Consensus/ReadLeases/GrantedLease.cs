namespace Loom.Raft.Consensus.ReadLeases;

/// <summary>A read lease as its leader knows it. It belongs to one process of one member.</summary>
internal sealed class GrantedLease(MemberId holder, ulong incarnation, long received)
{
    public MemberId Holder { get; } = holder;

    public ulong Incarnation { get; } = incarnation;

    /// <summary>
    /// The index up to which the holder of the lease has received the log, and makes its reads wait for those entries.
    /// So the leader may commit that far (rule G3).
    /// </summary>
    public long Received { get; set; } = received;

    /// <summary>
    /// The time of the newest request for this read lease that was granted, by the clock of the member that holds it.
    /// </summary>
    public long AskedAt { get; set; } = long.MinValue;

    /// <summary>The time by the leader's clock from which the holder surely no longer reads by this lease.</summary>
    public long EndsAt { get; set; } = long.MinValue;

    /// <summary>
    /// True if the leader has asked the holder to release the lease. It then ignores the holder's receipts (rule G5).
    /// </summary>
    public bool IsRecalled { get; set; }

    /// <summary>
    /// True if the lease was recalled because its holder was slow (rule G6). No decision depends on it.
    /// </summary>
    public bool IsSlow { get; set; }

    /// <summary>
    /// A log index, and the time by which the holder of the read lease must have received it in order not to count as
    /// slow (rule G6).
    /// </summary>
    public (long Index, long At) Due { get; set; }
}
