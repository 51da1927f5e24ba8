using Loom.AspNetCore.Admin;
using Loom.Raft;
using Loom.Store.Inspection;

namespace Loom.AspNetCore.Doctor;

/// <summary>A member that has responded, with its report.</summary>
internal sealed record Examined(ExaminedMember Member, MemberReport Facts)
{
    public string Name => Member.Name;

    /// <summary>
    /// The part of this member's status report that only the user root may see. Only the members in
    /// <see cref="ClusterView.Examined"/> have it.
    /// </summary>
    public RootReport Root => Facts.Root!;

    /// <summary>
    /// Returns whether this member knows of an active alarm of this kind, whichever member the alarm names.
    /// </summary>
    public bool HasAlarm(string kind) => Facts.Alarms.Any(alarm => alarm.Kind == kind);

    public LinkReport? LinkTo(ExaminedMember other) => Member.LinkTo(other);
}

/// <summary>
/// The facts of a cluster, together with the conclusions that several of the doctor's rules need, such as which members
/// are down.
/// </summary>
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
        Reporting = [.. Members.Where(m => m.Facts is not null).Select(m => new Examined(m, m.Facts!))];
        Examined = [.. Reporting.Where(one => one.Facts.Root is not null)];
        Newest = Reporting
            .Select(one => one.Facts)
            .Where(own => own.HasLeader)
            .MaxBy(own => (own.Term, own.LeaderId == own.MemberId));
        Down = [.. Members.Where(IsDown)];
        Configuration = new Raft.Configuration(
            facts.NeedsTwoDatacenters ? PlacementGoal.TwoDatacenters : PlacementGoal.Majority,
            [.. Members.Select(ForQuorums).OrderBy(member => member.Id)],
            OldVoters()
        );
        IsMinority = !FurtherLosses.CanCommit(Configuration, Ids(Down));
        LargestPrefix = facts.LargestPrefix;
    }

    /// <inheritdoc cref="ClusterReport.LargestPrefix"/>
    public Records.PrefixReport? LargestPrefix { get; }

    /// <summary>
    /// True if the members that are known to run are not a quorum. The members in <see cref="Down"/> may then be
    /// working without them.
    /// </summary>
    public bool IsMinority { get; }

    /// <summary>All members, ordered by datacenter and name.</summary>
    public IReadOnlyList<ExaminedMember> Members { get; }

    /// <summary>
    /// The members that sent a report. A rule that reads these serves the status, the dashboard and the doctor alike.
    /// </summary>
    public IReadOnlyList<Examined> Reporting { get; }

    /// <summary>The members whose report has the part that only root may see. Only the doctor asks for it.</summary>
    public IReadOnlyList<Examined> Examined { get; }

    /// <summary>The report of the newest leader, or else of a member that follows it. It is null without a leader.</summary>
    public MemberReport? Newest { get; }

    /// <summary>The members that run, and neither wait for a copy of the data nor have lost their files.</summary>
    public IReadOnlyList<ExaminedMember> WithData =>
        [.. Members.Except(Down).Where(one => one.Facts is not ({ LacksState: true } or { HasLostFiles: true }))];

    /// <summary>
    /// The members that sent no report, and from which the members that did report have no sign
    /// of life.
    /// </summary>
    public IReadOnlyList<ExaminedMember> Down { get; }

    /// <summary>
    /// The members as a Raft configuration, so that the rules can use the cluster's own quorum calculations.
    /// </summary>
    public Raft.Configuration Configuration { get; }

    public static bool IsVoter(ExaminedMember member) => member.Role == "voter";

    /// <summary>Returns whether the member votes only until the change that is under way is committed.</summary>
    public static bool IsLosingVote(ExaminedMember member) =>
        IsVoter(member) && member.Change is (ClusterMember.Leaving or ClusterMember.LosingVote);

    public static MemberId[] Ids(IEnumerable<ExaminedMember> members) => [.. members.Select(member => member.MemberId)];

    /// <summary>Returns whether the leader cannot count on a voter now, because it is cut off or behind.</summary>
    public bool IsMissing(ExaminedMember member) =>
        Newest?.Members.Any(one => one.Missing && one.Id == member.MemberId.Value) == true;

    /// <summary>
    /// Returns the voters from before a change of the voters that is under way, or none. A quorum needs a majority of
    /// them too.
    /// </summary>
    private MemberId[] OldVoters()
    {
        ExaminedMember[] voters = [.. Members.Where(IsVoter)];
        return voters.All(voter => voter.Change is null)
            ? []
            : [.. Ids(voters.Where(voter => voter.Change != ClusterMember.GainingVote)).Order()];
    }

    private static Member ForQuorums(ExaminedMember member) =>
        new(
            member.MemberId,
            0,
            member.Name,
            member.Datacenter,
            IsVoter(member) && !IsLosingVote(member) ? MemberRole.Voter : MemberRole.Standby,
            [],
            []
        );

    /// <summary>
    /// Returns whether a member gave no facts, and no examined member has a sign of life from it. A connection whose
    /// probe has timed out is no such sign, because a member that has just frozen still looks connected. Only the asked
    /// member has waited long enough to miss its pings.
    /// </summary>
    private bool IsDown(ExaminedMember member) =>
        member is { Facts: null, IsHeard: false }
        && !Reporting.Any(other =>
            other.LinkTo(member) is { HasAnswered: true } or { IsConnected: true, IsLate: false }
        );
}
