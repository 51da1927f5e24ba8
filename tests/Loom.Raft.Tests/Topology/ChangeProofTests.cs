using Loom.Raft.Consensus.Membership;
using Loom.Raft.Topology;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Topology;

/// <summary>
/// E7 over all small clusters: 2 to 7 voters in 1 to 4 datacenters. A change that lowers what may be lost is refused
/// with a counter-example, and a repair never is.
/// </summary>
[TestFixture]
public sealed class ChangeProofTests
{
    private const string Datacenters = "abcd";
    private static readonly int[][] Layouts = [.. Enumerable.Range(2, 6).SelectMany(n => Vectors(n, 4))];
    private static readonly int[][] SortedLayouts = [.. Layouts.Where(l => l.SequenceEqual(l.OrderDescending()))];

    [TestCase(
        "a b c",
        "~a b c",
        "",
        "the cluster can lose any one datacenter now, and no member afterwards: without member m2, 1 of 2 voters is left, and a write needs 2"
    )]
    [TestCase(
        "a b c ~a",
        "a b c a",
        "",
        "the cluster can lose any one datacenter now, and any one member but no datacenter afterwards: without datacenter a, 2 of 4 voters are left, and a write needs 3"
    )]
    [TestCase(
        "a a b b c",
        "a ~a b ~b c",
        "",
        "the cluster can lose any one datacenter or any two members now, and any one datacenter afterwards: without member m1 and member m3, 1 of 3 voters is left, and a write needs 2"
    )]
    [TestCase("a b c", "a b c", "3", null)]
    [TestCase("a b c ~a", "a b ~c a", "3", null)]
    [TestCase(
        "a b c ~a",
        "a b ~c a",
        "",
        "the cluster can lose any one datacenter now, and any one member but no datacenter afterwards: without datacenter a, 1 of 3 voters is left, and a write needs 2"
    )]
    public void The_refusal_says_what_could_be_lost_and_why_not(
        string current,
        string wanted,
        string missing,
        string? refusal
    )
    {
        ChangeProof proof = Prove(PlacementGoal.Majority, current, wanted, missing);
        Assert.That(
            proof.Refusal(acceptRisk: " "),
            refusal is null
                ? Is.Null
                : Is.EqualTo(
                    $"{refusal}; change other members in the same step, or accept the risk with a reason (--accept-risk, acceptRisk)"
                )
        );
        Assert.That(proof.Refusal("the datacenter is closed next week"), Is.Null);
    }

    /// <summary>Nothing would commit any more, not even the way back.</summary>
    [Test]
    public void A_change_that_stops_all_writes_is_refused_whatever_the_reason() =>
        Assert.That(
            Prove(PlacementGoal.Majority, "a b c ~d ~e", "a ~b ~c d e", "4 5").Refusal("I know"),
            Is.EqualTo(
                "nothing could be written afterwards: 1 of 3 voters is left, and a write needs 2 (m4 and m5 do not count now); start the missing members first, or take their votes in the same change"
            )
        );

    /// <summary>Half way, no member knows any more that m1 stands in a second datacenter.</summary>
    [Test]
    public void A_change_that_could_not_be_finished_is_refused()
    {
        Configuration current = Placements.Of(PlacementGoal.TwoDatacenters, "a b c ~a");
        Configuration promoted = With(current, m => MemberRole.Voter);
        Configuration wanted = promoted with { Members = [.. promoted.Members.Skip(1)] };
        Assert.That(
            new ChangeProof(current, wanted, [new MemberId(2)]).Refusal("I know"),
            Is.EqualTo(
                "the change could not be finished: too few of the voters that are being replaced are left (m2 does not count now); start the missing members first, or demote the members that leave, and remove them afterwards"
            )
        );
        Assert.That(new ChangeProof(current, wanted, []).Refusal("I know"), Is.Null);
    }

    /// <summary>Against arithmetic on numbers of voters alone.</summary>
    [TestCase(PlacementGoal.Majority)]
    [TestCase(PlacementGoal.TwoDatacenters)]
    [Category(Tier.Slow)]
    public void A_change_is_refused_exactly_when_less_may_be_lost(PlacementGoal goal)
    {
        Dictionary<string, (int, int, int)> ranks = Layouts.ToDictionary(Key, l => Rank(goal, l));
        Dictionary<string, Configuration> clusters = Layouts.ToDictionary(Key, l => Cluster(goal, l));
        foreach (int[] current in SortedLayouts)
        {
            foreach (int[] wanted in Layouts)
            {
                bool lower = ranks[Key(wanted)].CompareTo(ranks[Key(current)]) < 0;
                ChangeProof proof = new(clusters[Key(current)], clusters[Key(wanted)], []);
                if (proof.ToleratesLess != lower || proof.Refusal(null) is null == lower)
                {
                    Assert.Fail($"{Key(current)} to {Key(wanted)}: {proof.Refusal(null) ?? "not refused"}");
                }
            }
        }
    }

    /// <summary>
    /// Dead voters lose their votes, one or all of them, with and without a standby that takes a vote over, in any
    /// datacenter.
    /// </summary>
    [TestCase(PlacementGoal.Majority)]
    [TestCase(PlacementGoal.TwoDatacenters)]
    [Category(Tier.Slow)]
    public void A_repair_is_never_refused(PlacementGoal goal)
    {
        int repairs = 0;
        foreach (int[] layout in SortedLayouts)
        {
            Configuration current = Cluster(goal, layout);
            foreach (int[] dead in Vectors(layout))
            {
                MemberId[] missing =
                [
                    .. current
                        .Members.Where(m => m.Role == MemberRole.Voter)
                        .GroupBy(m => m.Datacenter)
                        .SelectMany(d => d.Take(dead[Datacenters.IndexOf(d.Key, StringComparison.Ordinal)]))
                        .Select(m => m.Id),
                ];
                foreach (Configuration wanted in Repairs(current, missing))
                {
                    repairs++;
                    if (new ChangeProof(current, wanted, missing).Refusal(null) is { } refusal)
                    {
                        Assert.Fail($"{Key(layout)} without {Key(dead)}: {refusal}");
                    }
                }
            }
        }

        Assert.That(repairs, Is.GreaterThan(1000));
    }

    /// <summary>While voters change, each half must still commit (E4).</summary>
    [TestCase(PlacementGoal.Majority)]
    [TestCase(PlacementGoal.TwoDatacenters)]
    [Category(Tier.Slow)]
    public void A_joint_configuration_can_lose_what_both_of_its_halves_can(PlacementGoal goal)
    {
        foreach (string places in (string[])["a b c d e", "a a b b c", "a a a b c", "a a b c d"])
        {
            Configuration all = Placements.Of(goal, places);
            foreach (Configuration current in Roles(all))
            {
                foreach (Configuration wanted in Roles(all))
                {
                    if (JointConsensus.Towards(current, wanted) is not { IsJoint: true } joint)
                    {
                        continue;
                    }

                    PlacementProof before = PlacementProof.Of(current);
                    PlacementProof after = PlacementProof.Of(wanted);
                    PlacementProof between = PlacementProof.Of(joint);
                    if (
                        between.AnyDatacenters != Math.Min(before.AnyDatacenters, after.AnyDatacenters)
                        || between.AnyMembers != Math.Min(before.AnyMembers, after.AnyMembers)
                    )
                    {
                        Assert.Fail(
                            $"{places}: {string.Join(' ', current.Voters)} to {string.Join(' ', wanted.Voters)}"
                        );
                    }
                }
            }
        }
    }

    private static IEnumerable<Configuration> Repairs(Configuration current, MemberId[] missing)
    {
        if (missing.Length == 0)
        {
            yield break;
        }

        yield return With(current, m => missing.Contains(m.Id) ? MemberRole.Standby : m.Role);
        yield return With(current, m => m.Id == missing[0] ? MemberRole.Standby : m.Role);
        foreach (Member standby in current.Members.Where(m => m.Role == MemberRole.Standby))
        {
            yield return With(current, m => m.Id == missing[^1] ? MemberRole.Standby
                : m.Id == standby.Id ? MemberRole.Voter
                : m.Role);
        }
    }

    private static Configuration With(Configuration current, Func<Member, MemberRole> role) =>
        current with
        {
            Members = [.. current.Members.Select(m => m with { Role = role(m) })],
        };

    private static IEnumerable<Configuration> Roles(Configuration all) =>
        Enumerable
            .Range(1, (1 << all.Members.Count) - 1)
            .Select(set =>
                With(all, m => (set & (1 << ((int)m.Id.Value - 1))) != 0 ? MemberRole.Voter : MemberRole.Standby)
            );

    private static ChangeProof Prove(PlacementGoal goal, string current, string wanted, string missing) =>
        new(
            Placements.Of(goal, current),
            Placements.Of(goal, wanted),
            [
                .. missing
                    .Split(' ', StringSplitOptions.RemoveEmptyEntries)
                    .Select(m => new MemberId(ulong.Parse(m, System.Globalization.CultureInfo.InvariantCulture))),
            ]
        );

    /// <summary>So many voters in each datacenter, and a standby beside them.</summary>
    private static Configuration Cluster(PlacementGoal goal, int[] voters) =>
        Placements.Of(
            goal,
            string.Join(
                ' ',
                voters.SelectMany(
                    (count, d) =>
                        Enumerable.Repeat($"{Datacenters[d]}", count).Concat(count > 0 ? [$"~{Datacenters[d]}"] : [])
                )
            )
        );

    /// <summary>Datacenters, members after them, members alone.</summary>
    private static (int, int, int) Rank(PlacementGoal goal, int[] voters)
    {
        int needed = (voters.Sum() / 2) + 1;
        int datacenters = -1;
        while (Losses(datacenters + 1).All(Survives))
        {
            datacenters++;
        }

        int after = datacenters <= 0 ? 0 : Losses(datacenters).Min(Further);
        return (datacenters, after, Further(new int[voters.Length]));

        bool Survives(int[] lost) =>
            voters.Sum() - lost.Sum() >= needed
            && (goal == PlacementGoal.Majority || voters.Zip(lost).Count(v => v.First > v.Second) >= 2);

        // Whole datacenters that have a voter.
        IEnumerable<int[]> Losses(int count) =>
            Enumerable
                .Range(0, 1 << voters.Length)
                .Where(set =>
                    Enumerable.Range(0, voters.Length).Count(d => (set & (1 << d)) != 0 && voters[d] > 0) == count
                )
                .Select(set => voters.Select((v, d) => (set & (1 << d)) != 0 ? v : 0).ToArray());

        int Further(int[] lost) =>
            Vectors([.. voters.Zip(lost).Select(v => v.First - v.Second)])
                .Where(more => !Survives([.. lost.Zip(more).Select(l => l.First + l.Second)]))
                .Min(more => more.Sum()) - 1;
    }

    /// <summary>All ways to put so many voters into so many datacenters.</summary>
    private static IEnumerable<int[]> Vectors(int sum, int length) =>
        length == 1
            ?
            [
                [sum],
            ]
            : Enumerable
                .Range(0, sum + 1)
                .SelectMany(first => Vectors(sum - first, length - 1).Select(rest => (int[])[first, .. rest]));

    /// <summary>All vectors up to these bounds.</summary>
    private static IEnumerable<int[]> Vectors(int[] most) =>
        most.Length == 0
            ?
            [
                [],
            ]
            : Enumerable
                .Range(0, most[0] + 1)
                .SelectMany(first => Vectors(most[1..]).Select(rest => (int[])[first, .. rest]));

    private static string Key(int[] voters) => string.Join('-', voters);
}
