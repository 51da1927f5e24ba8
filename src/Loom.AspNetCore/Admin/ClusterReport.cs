using System.Globalization;
using System.Text.Json.Serialization;
using Loom.AspNetCore.Records;
using Loom.Core.Subscriptions;
using Loom.Jobs;
using Loom.Store.Inspection;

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

    /// <summary>The updates of many records that have stopped halfway, on the replica of the asked member.</summary>
    public IReadOnlyList<UpdateReport> Updates { get; set; } = [];

    /// <summary>The foreign keys of EF Core's tables that some rows break, on the replica of the asked member.</summary>
    public IReadOnlyList<OrphanReport> Orphans { get; set; } = [];

    /// <summary>The key prefix that holds most of the data. It is null unless the data is near its quota.</summary>
    public Records.PrefixReport? LargestPrefix { get; set; }

    /// <summary>The state of the first job queues by name, on the replica of the asked member.</summary>
    public IReadOnlyList<QueueReport> Queues { get; set; } = [];

    /// <summary>The subscriptions on the replica of the asked member.</summary>
    public IReadOnlyList<SubscriptionReport> Subscriptions { get; set; } = [];

    /// <summary>Returns the members that one report lists, of which none has been asked yet.</summary>
    public static ClusterReport ListedBy(MemberReport viewer) =>
        new()
        {
            ClusterId = $"{viewer.ClusterId:x}",
            AskedMember = viewer.Name,
            IsOfObserver = viewer.IsObserver,
            NeedsTwoDatacenters = viewer.PlacementGoal == "two-datacenters",
            Members =
            [
                .. from member in viewer.Members
                let id = new MemberId(member.Id).ToString()
                select new ExaminedMember
                {
                    Id = id,
                    Name = member.Name.Length > 0 ? member.Name : id,
                    Datacenter = member.Datacenter,
                    Role = member.Role,
                    Change = member.Change,
                    IsHeard = member.IsHeard,
                },
            ],
        };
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

    /// <inheritdoc cref="ClusterMember.Change"/>
    public string? Change { get; set; }

    public IReadOnlyList<string> PeerUrls { get; set; } = [];

    public IReadOnlyList<string> ClientUrls { get; set; } = [];

    /// <summary>
    /// True if the member that gathered the facts was still receiving this member's pings when it finished.
    /// </summary>
    public bool IsHeard { get; set; }

    /// <summary>
    /// The member's own report, or null if it sent none. Only the doctor asks for the part that only root may see.
    /// </summary>
    public MemberReport? Facts { get; set; }

    /// <summary>Why the member sent no report. It is null if the member sent one, or was not asked.</summary>
    public string? Problem { get; set; }

    /// <summary>
    /// How many committed entries the member still lacked after the status or the dashboard had waited for it. For the
    /// doctor, each member measures that itself.
    /// </summary>
    [JsonIgnore]
    public long EntriesBehind { get; set; }

    [JsonIgnore]
    public MemberId MemberId => new(ulong.Parse(Id, NumberStyles.HexNumber, CultureInfo.InvariantCulture));

    /// <summary>
    /// Returns what this member reports of its link to another one: the doctor's measurement if there is one, and else
    /// what its pings show. Returns null if it reports nothing.
    /// </summary>
    public LinkReport? LinkTo(ExaminedMember other)
    {
        if (Facts?.Root is { } root)
        {
            return root.Links.FirstOrDefault(link => link.To == other.Id);
        }

        return Facts?.Members.FirstOrDefault(one => one.Id == other.MemberId.Value) is { } seen
            ? new LinkReport
            {
                To = other.Id,
                IsConnected = seen.IsHeard,
                Problem = seen.Trouble,
            }
            : null;
    }
}
