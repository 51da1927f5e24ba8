using Loom.Raft;

namespace Loom.AspNetCore.Health;

/// <summary>The overall health of the cluster, as far as the viewing member knows it.</summary>
internal enum ClusterCondition
{
    /// <summary>Every member is well and current.</summary>
    Ok,

    /// <summary>The cluster has a quorum, and an operator should act.</summary>
    Degraded,

    /// <summary>
    /// The member that reports on the cluster has no quorum. The members that it does not hear may have one.
    /// </summary>
    NoQuorum,
}

/// <summary>
/// The headline with which the dashboard and <c>loom status</c> sum up the cluster's health (decision 0043).
/// </summary>
/// <remarks>It says what is wrong if anything is, and else which failures the cluster would survive. A viewer without a
/// quorum speaks only of itself, because it cannot tell a dead cluster from its own broken network.</remarks>
/// <param name="Condition">The overall health, which decides the colour and the exit code.</param>
/// <param name="Headline">The summary in one or two sentences.</param>
/// <param name="CanLoseVoters">How many more voters may fail, whichever they are. It is 0 without a quorum.</param>
/// <param name="CanLoseDatacenter">True if any one more datacenter may fail.</param>
internal sealed record ClusterSummary(
    ClusterCondition Condition,
    string Headline,
    int CanLoseVoters = 0,
    bool CanLoseDatacenter = false
)
{
    private const int MostNames = 4;

    public static ClusterSummary Of(ClusterObservation seen)
    {
        if (!seen.IsFormed || !seen.HasLeader)
        {
            return new ClusterSummary(ClusterCondition.NoQuorum, WithoutQuorum(seen));
        }

        if (seen.IsStateAtRisk)
        {
            return seen.WithState is { Length: > 0 } holders
                ? new(
                    ClusterCondition.Degraded,
                    $"Only {Describe(holders, "has the data", "have the data")} The others wait for a copy."
                )
                : new(ClusterCondition.NoQuorum, "No member that responds has the data. Run loom doctor.");
        }

        string? outage = Outages(seen).FirstOrDefault();
        MemberId[] lost = [.. seen.MissingVoters.Union(In(seen, MemberCondition.Unheard).Select(member => member.Id))];
        int voters = Math.Min(FurtherLosses.OfVoters(seen.Configuration, lost, seen.Cuts), seen.WithState.Length - 1);
        return new ClusterSummary(
            outage is null ? ClusterCondition.Ok : ClusterCondition.Degraded,
            outage ?? seen.Placement,
            voters,
            voters > 0 && CutBetweenVoters(seen, lost) is null && SurvivesEachDatacenter(seen.Configuration, lost)
        );
    }

    /// <summary>
    /// Returns the summary of an observer, which covers only the observer itself and the alarms. An observer knows
    /// nothing of the health of members.
    /// </summary>
    public static ClusterSummary OfObserver(ClusterObservation seen, MemberId source) =>
        seen.Configuration.Find(source) is not { } feeder
            ? new(ClusterCondition.NoQuorum, "No member feeds this observer.")
        : !seen.HasLeader
            ? new(ClusterCondition.NoQuorum, $"{feeder.Label} feeds this observer, and knows no leader with a quorum.")
        : Outages(seen).FirstOrDefault() is { } alarm ? new(ClusterCondition.Degraded, alarm)
        : new(ClusterCondition.Ok, $"{feeder.Label} feeds this observer.");

    private static string WithoutQuorum(ClusterObservation seen)
    {
        Member[] unheard = In(seen, MemberCondition.Unheard);
        return !seen.IsFormed ? "The cluster has not formed yet."
            : FurtherLosses.CanCommit(seen.Configuration, [.. unheard.Select(member => member.Id)])
                ? $"{seen.Viewer} knows no leader with a quorum."
            : unheard.Length == seen.Configuration.Members.Count - 1
                ? $"{seen.Viewer} hears no other member. They may be working."
            : $"{seen.Viewer} has no quorum: it does not hear {Names(unheard)}. They may be working.";
    }

    /// <summary>Describes each thing that is wrong with the cluster, the worst first.</summary>
    private static IEnumerable<string> Outages(ClusterObservation seen)
    {
        Member[] unheard = In(seen, MemberCondition.Unheard);

        // A member that names no datacenter is in one of its own name, which is not reported as a datacenter.
        string[] datacenters =
        [
            .. seen
                .Configuration.Members.GroupBy(member => member.Datacenter)
                .Where(there => there.All(unheard.Contains) && there.Any(member => member.Name != there.Key))
                .Select(there => there.Key)
                .Where(name => name.Length > 0)
                .Order(StringComparer.Ordinal),
        ];
        if (unheard.Length > 0)
        {
            Member[] others = [.. unheard.Where(member => !datacenters.Contains(member.Datacenter))];
            string[] sentences =
            [
                datacenters.Length > 0 ? $"No member in {string.Join(" or ", datacenters)} responds." : "",
                others.Length > 0 ? Describe(others, "does not respond", "do not respond") : "",
            ];
            yield return string.Join(' ', sentences).Trim();
        }

        if (seen.Alarms.Count > 0)
        {
            yield return $"The alarm {seen.Alarms.First()} is active.";
        }

        (Member[] Members, string One, string Many)[] groups =
        [
            (In(seen, MemberCondition.Trouble), "is in trouble", "are in trouble"),
            (In(seen, MemberCondition.CutOff), "is cut off", "are cut off"),
            (In(seen, MemberCondition.Silent), "sends no figures", "send no figures"),
            (In(seen, MemberCondition.Behind), "is behind", "are behind"),
            ([.. seen.Configuration.Members.Where(m => seen.Warned.Contains(m.Id))], "has a warning", "have warnings"),
        ];
        foreach ((Member[] members, string one, string many) in groups.Where(group => group.Members.Length > 0))
        {
            yield return Describe(members, one, many);
        }

        if (CutBetweenVoters(seen, []) is { } ends)
        {
            yield return $"{Names(ends)} do not hear each other.";
        }
    }

    private static Member[]? CutBetweenVoters(ClusterObservation seen, MemberId[] lost) =>
        seen
            .Cuts.Select(cut =>
                seen.Configuration.Members.Where(member =>
                        (member.Id == cut.One || member.Id == cut.Other)
                        && member.Role == MemberRole.Voter
                        && !lost.Contains(member.Id)
                    )
                    .ToArray()
            )
            .FirstOrDefault(ends => ends.Length == 2);

    private static bool SurvivesEachDatacenter(Raft.Configuration configuration, MemberId[] lost) =>
        configuration
            .Members.GroupBy(member => member.Datacenter)
            .All(there => FurtherLosses.CanCommit(configuration, [.. lost.Union(there.Select(member => member.Id))]));

    private static Member[] In(ClusterObservation seen, MemberCondition condition) =>
        [.. seen.Configuration.Members.Where(member => seen.Conditions[member.Id] == condition)];

    private static string Describe(Member[] members, string one, string many) =>
        $"{Names(members)} {(members.Length == 1 ? one : many)}.";

    private static string Names(Member[] members)
    {
        string[] names =
        [
            .. members.Select(m => m.Name.Length > 0 ? m.Name : m.Id.ToString()).Order(StringComparer.Ordinal),
        ];
        return names.Length == 1 ? names[0]
            : names.Length > MostNames
                ? $"{string.Join(", ", names[..(MostNames - 1)])} and {names.Length - MostNames + 1} more"
            : $"{string.Join(", ", names[..^1])} and {names[^1]}";
    }
}
