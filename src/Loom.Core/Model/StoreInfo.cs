namespace Loom;

/// <summary>What every kind of store knows of itself. A client has the numbers from its server.</summary>
public sealed record StoreInfo
{
    /// <summary>The newest revision that the store has applied. Other members may be ahead.</summary>
    public required Revision Revision { get; init; }

    /// <summary>Grows with each restore from a backup. A revision of another epoch is not of this history.</summary>
    public long Epoch { get; init; }

    /// <summary>The time by which leases end. It counts 10 s in 11 s, and only while the cluster has a leader with a quorum.</summary>
    public TimeSpan ClusterTime { get; init; }

    /// <summary>The name of this member. Null: the store is an observer or a client.</summary>
    public string? MemberName { get; init; }

    /// <summary>The datacenter of this process. Empty: its options name none.</summary>
    public string Datacenter { get; init; } = "";

    /// <summary>False: the store has no contact with a quorum, or has failed. Writes and linearizable reads wait or fail.</summary>
    public bool HasQuorum { get; init; }
}
