namespace Loom;

/// <summary>What every kind of store knows of itself. A client has the numbers from its server.</summary>
public sealed record StoreInfo
{
    /// <summary>The newest revision that the store has applied. Other members may be ahead.</summary>
    public required Revision Revision { get; init; }

    /// <summary>A number that grows with each restore of the cluster. Revisions of two epochs cannot be compared.</summary>
    public long Epoch { get; init; }

    /// <summary>
    /// Whether all queues, schedules and subscriptions are paused, because the cluster was restored or recovered. They
    /// could repeat work, so they wait for <c>loom resume</c> or <c>ILoomMaintenance.ResumeAfterRestoreAsync</c>.
    /// </summary>
    public bool IsPausedAfterRestore { get; init; }

    /// <summary>
    /// The clock by which leases expire. It is neither a date nor the uptime: it stands still while the cluster has no
    /// leader, and runs a tenth slow so that no lease expires early.
    /// </summary>
    public TimeSpan ClusterTime { get; init; }

    /// <summary>The name of this member, or null if the store is an observer or a client.</summary>
    public string? MemberName { get; init; }

    /// <summary>The datacenter of this process. It is empty if the options name none.</summary>
    public string Datacenter { get; init; } = "";

    /// <summary>
    /// Whether the store has contact with a quorum, and has not failed. If not, writes and linearizable reads wait or
    /// fail.
    /// </summary>
    public bool HasQuorum { get; init; }

    /// <summary>The cluster's quota in bytes, or 0 if it is unknown.</summary>
    internal long QuotaBytes { get; init; }
}
