namespace Loom.Store.Inspection;

/// <summary>A member of the configuration, as the reporting member knows it.</summary>
internal sealed record ClusterMember
{
    public ulong Id { get; set; }

    /// <summary>Empty: it was added without a name, and has not started yet.</summary>
    public string Name { get; set; } = "";

    public string Datacenter { get; set; } = "";

    /// <summary>What it is for: voter, standby, learner, joining or suspended.</summary>
    public string Role { get; set; } = "";

    public IReadOnlyList<string> PeerUrls { get; set; } = [];

    public IReadOnlyList<string> ClientUrls { get; set; } = [];

    /// <summary>True for the reporting member itself.</summary>
    public bool Connected { get; set; }

    /// <summary>It is connected, and its pings arrive. True for the reporting member itself.</summary>
    public bool IsHeard { get; set; }

    /// <summary>Why the reporting member has no connection with it, as last seen.</summary>
    public string? Trouble { get; set; }

    /// <summary>On the leader: the index that is known to be durable there. Elsewhere 0.</summary>
    public long MatchIndex { get; set; }

    /// <summary>The smoothed round-trip time. Null: not measured.</summary>
    public double? RttMilliseconds { get; set; }

    /// <summary>A voter that the leader cannot count on now: it is cut off, or behind.</summary>
    public bool Missing { get; set; }

    /// <summary>The version that the two speak; of the reporting member its newest. 0: it was not heard.</summary>
    public int ProtocolVersion { get; set; }

    /// <summary>The leader knows that of all members, and each other member only of itself.</summary>
    public bool HoldsReadLease { get; set; }
}
