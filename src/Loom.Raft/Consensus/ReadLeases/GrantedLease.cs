namespace Loom.Raft.Consensus.ReadLeases;

/// <summary>A read lease as its leader knows it. It belongs to one process of one member.</summary>
internal sealed class GrantedLease(MemberId holder, ulong incarnation, long received)
{
    public MemberId Holder { get; } = holder;

    public ulong Incarnation { get; } = incarnation;

    /// <summary>The holder's reads wait for the entries up to here. So the leader may commit that far (G3).</summary>
    public long Received { get; set; } = received;

    /// <summary>The newest request that was granted, as the time of the holder's clock.</summary>
    public long AskedAt { get; set; } = long.MinValue;

    /// <summary>From this time of the leader's clock on, the holder surely reads no more.</summary>
    public long EndsAt { get; set; } = long.MinValue;

    /// <summary>The leader waits for the release, and takes no more receipts (G5).</summary>
    public bool IsRecalled { get; set; }

    /// <summary>The holder was slow, and that is why the lease is recalled (G6). No decision reads this.</summary>
    public bool IsSlow { get; set; }

    /// <summary>The holder is slow if it has not received this index at this time (G6).</summary>
    public (long Index, long At) Due { get; set; }
}
