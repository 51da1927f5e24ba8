using Loom.AspNetCore.Records;
using Loom.Jobs;
using Loom.Store.Inspection;
using Loom.Store.Subscriptions;

namespace Loom.AspNetCore.Admin;

/// <summary>
/// The facts that one member has gathered from all members. They are the input of the doctor's rules.
/// </summary>
internal sealed record ClusterReport
{
    /// <summary>The id of the cluster, in hexadecimal.</summary>
    public string ClusterId { get; set; } = "";

    /// <summary>The name of the member that gathered the facts.</summary>
    public string AskedMember { get; set; } = "";

    /// <summary>True if an observer was asked. An observer lists the members, but has no facts about them.</summary>
    public bool IsOfObserver { get; set; }

    /// <summary>True if a commit needs voters in two datacenters.</summary>
    public bool NeedsTwoDatacenters { get; set; }

    /// <summary>Every member of the configuration, whether it responded or not.</summary>
    public IReadOnlyList<ExaminedMember> Members { get; set; } = [];

    /// <summary>The indexes that need attention, on the replica of the asked member.</summary>
    public IReadOnlyList<IndexReport> Indexes { get; set; } = [];

    /// <summary>The key prefix that holds most of the data. It is null unless the data is near its quota.</summary>
    public Records.PrefixReport? LargestPrefix { get; set; }

    /// <summary>The state of the first job queues by name, on the replica of the asked member.</summary>
    public IReadOnlyList<QueueReport> Queues { get; set; } = [];

    /// <summary>The subscriptions on the replica of the asked member.</summary>
    public IReadOnlyList<SubscriptionReport> Subscriptions { get; set; } = [];
}

/// <summary>
/// One member in a <see cref="ClusterReport"/>: what the configuration says about it, and what it has reported.
/// </summary>
internal sealed record ExaminedMember
{
    /// <summary>The id of the member, in hexadecimal.</summary>
    public string Id { get; set; } = "";

    /// <summary>The name of the member, or its id while it has no name.</summary>
    public string Name { get; set; } = "";

    public string Datacenter { get; set; } = "";

    /// <summary>The member's role in the configuration: voter, standby, learner, joining or suspended.</summary>
    public string Role { get; set; } = "";

    public IReadOnlyList<string> PeerUrls { get; set; } = [];

    public IReadOnlyList<string> ClientUrls { get; set; } = [];

    /// <summary>
    /// True if the member that gathered the facts was still receiving this member's pings when it finished.
    /// </summary>
    public bool IsHeard { get; set; }

    /// <summary>
    /// The member's own report, including the part that only root may see. It is null if the member sent none, and
    /// <see cref="Problem"/> then says why.
    /// </summary>
    public MemberReport? Facts { get; set; }

    public string? Problem { get; set; }
}
