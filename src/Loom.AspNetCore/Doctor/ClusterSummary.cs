using Loom.AspNetCore.Admin;
using Loom.Raft;
using Loom.Store.Inspection;

namespace Loom.AspNetCore.Doctor;

/// <summary>
/// Sums up the doctor's findings for the dashboard and <c>loom status</c>, and says which further failures the cluster
/// would survive (decision 0112).
/// </summary>
/// <param name="Headline">What is wrong if anything is, and else the <see cref="Placement"/>.</param>
/// <param name="Findings">The findings about health, the most severe first.</param>
internal sealed record ClusterSummary(string Headline, IReadOnlyList<Finding> Findings)
{
    private const int MostNames = 4;

    /// <summary>Whether a member that responded has a quorum. If not, those that did not respond may have one.</summary>
    public bool HasQuorum { get; private init; }

    /// <summary>A sentence on which further failures the cluster would survive.</summary>
    public string Placement { get; private init; } = "";

    /// <summary>How many more voters may fail, whichever they are.</summary>
    public int CanLoseVoters { get; private init; }

    /// <summary>Whether any one more datacenter may fail.</summary>
    public bool CanLoseDatacenter { get; private init; }

    /// <summary>The highest severity, which decides the colour and the exit code.</summary>
    public Severity Severity =>
        HasQuorum ? Findings.Select(one => one.Severity).DefaultIfEmpty().Max() : Severity.Critical;

    /// <summary>Sums up the <paramref name="facts"/> of the members that <paramref name="viewer"/> lists.</summary>
    public static ClusterSummary Of(MemberReport viewer, ClusterReport facts)
    {
        if (viewer.HeardClusterId != 0)
        {
            return new($"{viewer.Name} has no data. Its cluster exists, and {viewer.Name} has not joined it.", []);
        }

        if (viewer.ClusterId == 0 || facts.Members.Count == 0)
        {
            return new("The cluster has not formed yet.", []);
        }

        ClusterView cluster = new(facts);
        IReadOnlyList<Finding> findings = Diagnosis.OfHealth(cluster);
        if (cluster.Newest is null || cluster.IsMinority)
        {
            return new(WithoutQuorum(viewer.Name, cluster), findings)
            {
                Placement = viewer.HasLeader ? "" : viewer.Placement,
            };
        }

        ClusterSummary summary = new ClusterSummary("", findings) { HasQuorum = true }.WithLosses(cluster);
        return summary with { Headline = HeadlineOf(findings, cluster) ?? summary.Placement };
    }

    /// <summary>
    /// Returns the summary of an observer, which covers only the observer itself and the alarms. An observer knows
    /// nothing of the health of members.
    /// </summary>
    public static ClusterSummary OfObserver(MemberReport observer)
    {
        ClusterReport facts = ClusterReport.ListedBy(observer);
        facts.Members = [.. facts.Members.Select(member => member with { IsHeard = true })];
        if (facts.Members.FirstOrDefault(member => member.MemberId.Value == observer.SourceId) is not { } feeder)
        {
            return new("No member feeds this observer.", []);
        }

        if (!observer.HasLeader || observer.Failure is not null)
        {
            return new($"{feeder.Name} feeds this observer, and knows no leader with a quorum.", []);
        }

        feeder.Facts = new MemberReport { LeaderId = observer.LeaderId, Alarms = observer.Alarms };
        ClusterView cluster = new(facts);
        IReadOnlyList<Finding> findings = Diagnosis.OfHealth(cluster);
        return new(HeadlineOf(findings, cluster) ?? $"{feeder.Name} feeds this observer.", findings)
        {
            HasQuorum = true,
        };
    }

    /// <summary>Speaks only of the viewer, which cannot tell a dead cluster from its own broken network.</summary>
    private static string WithoutQuorum(string viewer, ClusterView cluster) =>
        !cluster.IsMinority ? $"{viewer} knows no leader with a quorum."
        : cluster.Down.Count == cluster.Members.Count - 1 ? $"{viewer} hears no other member. They may be working."
        : $"{viewer} has no quorum: it does not hear {Names(cluster.Down.Select(one => one.Name))}. They may be working.";

    /// <summary>Returns the worst finding in a few words, with all members that have it, or null if there is none.</summary>
    private static string? HeadlineOf(IReadOnlyList<Finding> findings, ClusterView cluster)
    {
        if (findings is not [{ Severity: > Severity.Note } worst, ..])
        {
            return null;
        }

        if (worst.Check == Checks.MemberDown)
        {
            return DescribeDown(cluster);
        }

        string[] names = [.. findings.Where(one => one.Check == worst.Check).SelectMany(one => one.Members).Distinct()];
        return names.Length == 0 ? $"{worst.Check.Title}." : $"{worst.Check.Title}: {Names(names)}.";
    }

    private static string DescribeDown(ClusterView cluster)
    {
        // A member that names no datacenter is in one of its own name, which is not reported as a datacenter.
        string[] datacenters =
        [
            .. from member in cluster.Members
            group member by member.Datacenter into there
            where there.Key.Length > 0 && there.All(cluster.Down.Contains) && there.Any(one => one.Name != there.Key)
            select there.Key,
        ];
        string[] others = [.. cluster.Down.Where(one => !datacenters.Contains(one.Datacenter)).Select(one => one.Name)];
        string whole = datacenters.Length > 0 ? $"No member in {string.Join(" or ", datacenters)} responds." : "";
        string single = others.Length > 0 ? $"{Names(others)} {(others.Length == 1 ? "does" : "do")} not respond." : "";
        return $"{whole} {single}".Trim();
    }

    private ClusterSummary WithLosses(ClusterView cluster)
    {
        if (Findings.Any(one => one.Check == Checks.FilesDeleted))
        {
            return this with { Placement = "Stop no member until you have saved a backup." };
        }

        if (Findings.Any(one => one.Check == Checks.FewCopies))
        {
            return this with { Placement = "Stop no member until the others have the data." };
        }

        ExaminedMember[] voters = [.. cluster.Members.Where(ClusterView.IsVoter)];
        ExaminedMember[] unfit = [.. voters.Where(voter => !Acknowledges(voter, cluster))];
        MemberId[] lost = ClusterView.Ids(unfit);
        if (!FurtherLosses.CanCommit(cluster.Configuration, lost))
        {
            return this with { Placement = "Too few voters store writes now. Stop no member." };
        }

        CutLink[] cuts =
        [
            .. from one in voters.Except(unfit)
            from other in voters.Except(unfit)
            where one.LinkTo(other) is { IsConnected: false }
            select new CutLink(one.MemberId, other.MemberId),
        ];
        int spare = Math.Min(FurtherLosses.OfVoters(cluster.Configuration, lost, cuts), cluster.WithData.Count - 1);

        // The leader's own sentence also covers a change of members that is under way.
        bool leaderKnowsAll = cluster.Newest!.LeaderId == cluster.Newest.MemberId && unfit.All(cluster.IsMissing);
        return this with
        {
            Placement = leaderKnowsAll
                ? cluster.Newest.Placement
                : FurtherLosses.Sentence(cluster.Configuration, lost, noQuorum: false, cuts),
            CanLoseVoters = spare,
            CanLoseDatacenter = spare > 0 && cuts.Length == 0 && SurvivesEachDatacenter(cluster.Configuration, lost),
        };
    }

    /// <summary>Returns whether a voter would store the next write. An idle leader does not notice one that would not.</summary>
    private static bool Acknowledges(ExaminedMember voter, ClusterView cluster) =>
        !cluster.Down.Contains(voter)
        && !cluster.IsMissing(voter)
        && voter.Facts is null or { Failure: null, NoQuorum: false, SpacePause: null, IsDiskStalled: false };

    private static bool SurvivesEachDatacenter(Raft.Configuration configuration, MemberId[] lost) =>
        configuration
            .Members.GroupBy(member => member.Datacenter)
            .All(there => FurtherLosses.CanCommit(configuration, [.. lost.Union(there.Select(member => member.Id))]));

    private static string Names(IEnumerable<string> members)
    {
        string[] names = [.. members.Order(StringComparer.Ordinal)];
        return names.Length == 1 ? names[0]
            : names.Length > MostNames
                ? $"{string.Join(", ", names[..(MostNames - 1)])} and {names.Length - MostNames + 1} more"
            : $"{string.Join(", ", names[..^1])} and {names[^1]}";
    }
}
