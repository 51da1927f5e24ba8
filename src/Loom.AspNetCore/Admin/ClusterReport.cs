using Loom.AspNetCore.Records;
using Loom.Jobs;
using Loom.Store.Inspection;
using Loom.Store.Subscriptions;

namespace Loom.AspNetCore.Admin;

/// <summary>What one member has gathered from all members.</summary>
internal sealed record ClusterReport
{
    /// <summary>In hexadecimal.</summary>
    public string ClusterId { get; set; } = "";

    /// <summary>The name of the member that gathered them.</summary>
    public string AskedMember { get; set; } = "";

    /// <summary>An observer was asked. It lists the members, and has no facts of them.</summary>
    public bool IsOfObserver { get; set; }

    /// <summary>A commit needs voters of two datacenters.</summary>
    public bool NeedsTwoDatacenters { get; set; }

    /// <summary>Every member of the configuration, whether it responded or not.</summary>
    public IReadOnlyList<ExaminedMember> Members { get; set; } = [];

    /// <summary>The indexes that need attention, on the replica of the asked member.</summary>
    public IReadOnlyList<IndexReport> Indexes { get; set; } = [];

    /// <summary>The search for maps has stopped at its limit, so <see cref="Indexes"/> may lack some.</summary>
    public bool HasUnseenMaps { get; set; }

    /// <summary>Where most of the data lies. It is null unless the data is near its quota.</summary>
    public Records.PrefixReport? LargestPrefix { get; set; }

    /// <summary>The first queues by name, on the replica of the asked member.</summary>
    public IReadOnlyList<QueueReport> Queues { get; set; } = [];

    /// <summary>The subscriptions on the replica of the asked member.</summary>
    public IReadOnlyList<SubscriptionReport> Subscriptions { get; set; } = [];
}

/// <summary>A member as the configuration has it, and its responses.</summary>
internal sealed record ExaminedMember
{
    /// <summary>In hexadecimal.</summary>
    public string Id { get; set; } = "";

    /// <summary>Its id, while it has no name.</summary>
    public string Name { get; set; } = "";

    public string Datacenter { get; set; } = "";

    /// <summary>What it is for: voter, standby, learner, joining or suspended.</summary>
    public string Role { get; set; } = "";

    public IReadOnlyList<string> PeerUrls { get; set; } = [];

    public IReadOnlyList<string> ClientUrls { get; set; } = [];

    /// <summary>The member that gathered the facts still got this one's pings at the end.</summary>
    public bool IsHeard { get; set; }

    /// <summary>With its part for root. Null: it gave none; <see cref="Problem"/> says why.</summary>
    public MemberReport? Facts { get; set; }

    public string? Problem { get; set; }
}
