using System.Globalization;
using Loom.AspNetCore.Admin;
using Loom.Raft;
using Loom.Store.Inspection;

namespace Loom.AspNetCore.Doctor;

/// <summary>A member that gave its facts.</summary>
internal sealed record Examined(ExaminedMember Member, MemberReport Facts)
{
    public string Name => Member.Name;

    /// <summary>The member that gathers accepts only a report with this part.</summary>
    public RootReport Root => Facts.Root!;

    /// <summary>An alarm of this kind is active, whichever member it names.</summary>
    public bool HasAlarm(string kind) => Facts.Alarms.Any(alarm => alarm.Kind == kind);

    public LinkReport? LinkTo(ExaminedMember other) => Root.Links.FirstOrDefault(link => link.To == other.Id);
}

/// <summary>The facts of a cluster, with what several rules derive from them.</summary>
internal sealed class ClusterView
{
    public ClusterView(ClusterReport facts)
    {
        Members =
        [
            .. facts
                .Members.OrderBy(member => member.Datacenter, StringComparer.Ordinal)
                .ThenBy(member => member.Name, StringComparer.Ordinal),
        ];
        Examined = [.. Members.Where(m => m.Facts is not null).Select(m => new Examined(m, m.Facts!))];
        Down = [.. Members.Where(IsDown)];
        Configuration = new Raft.Configuration(
            facts.NeedsTwoDatacenters ? PlacementGoal.TwoDatacenters : PlacementGoal.Majority,
            [.. Members.Select(ForQuorums).OrderBy(member => member.Id)],
            []
        );
        IsMinority = !FurtherLosses.CanCommit(Configuration, Ids(Down));
        LargestPrefix = facts.LargestPrefix;
    }

    /// <inheritdoc cref="ClusterReport.LargestPrefix"/>
    public Records.PrefixReport? LargestPrefix { get; }

    /// <summary>Those that were heard are no quorum. So the members in <see cref="Down"/> may be working without them.</summary>
    public bool IsMinority { get; }

    /// <summary>By datacenter and name.</summary>
    public IReadOnlyList<ExaminedMember> Members { get; }

    public IReadOnlyList<Examined> Examined { get; }

    /// <summary>Those of which no examined member has a sign of life.</summary>
    public IReadOnlyList<ExaminedMember> Down { get; }

    /// <summary>For the cluster's own arithmetic of quorums.</summary>
    public Raft.Configuration Configuration { get; }

    public static bool IsVoter(ExaminedMember member) => member.Role == "voter";

    public static MemberId[] Ids(IEnumerable<ExaminedMember> members) => [.. members.Select(IdOf)];

    private static MemberId IdOf(ExaminedMember member) =>
        new(ulong.Parse(member.Id, NumberStyles.HexNumber, CultureInfo.InvariantCulture));

    private static Member ForQuorums(ExaminedMember member) =>
        new(
            IdOf(member),
            0,
            member.Name,
            member.Datacenter,
            IsVoter(member) ? MemberRole.Voter : MemberRole.Standby,
            [],
            []
        );

    /// <summary>
    /// A member that has just frozen still looks connected to those whose probe ran out. Only the asked member has waited
    /// long enough to miss its pings.
    /// </summary>
    private bool IsDown(ExaminedMember member) =>
        member is { Facts: null, IsHeard: false }
        && !Examined.Any(other =>
            other.LinkTo(member) is { HasAnswered: true } or { IsConnected: true, IsLate: false }
        );
}
