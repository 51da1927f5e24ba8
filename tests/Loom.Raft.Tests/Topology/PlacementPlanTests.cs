using NUnit.Framework;

namespace Loom.Raft.Tests.Topology;

/// <summary>What <c>loom plan</c> recommends is the smallest change that helps.</summary>
[TestFixture]
public sealed class PlacementPlanTests
{
    [TestCase("a:2,b:2,c:1", "", "")]
    [TestCase("a:2,b:1", "make one voter in a a standby; add one voter in a new datacenter, new1", "a:1+1,b:1,new1:1")]
    [TestCase("a:2,b:2,c:0+1", "make one standby in c a voter", "a:2,b:2,c:1")]
    [TestCase("a:2,b:1,c:1", "make one voter in a a standby", "a:1+1,b:1,c:1")]
    [TestCase(
        "a:1",
        "add one voter in a new datacenter, new1; add one voter in a new datacenter, new2",
        "a:1,new1:1,new2:1"
    )]
    [TestCase("a:3,b:2,c:1", "make one voter in a a standby", "a:2+1,b:2,c:1")]
    public void It_names_the_steps(string plan, string steps, string mended)
    {
        PlacementPlan answer = PlacementPlan.Of(PlacementGoal.Majority, Parse(plan));
        Assert.That(
            (string.Join("; ", answer.Steps), string.Join(',', answer.Mended)),
            Is.EqualTo((steps, mended)),
            string.Join('\n', answer.Checks)
        );
    }

    /// <summary>Against all clusters that differ in up to as many members.</summary>
    [TestCase(PlacementGoal.Majority)]
    [TestCase(PlacementGoal.TwoDatacenters)]
    public void No_smaller_change_lets_any_one_datacenter_be_lost(PlacementGoal goal)
    {
        int[] sizes = [0, 1, 2, 3];
        foreach (
            PlannedDatacenter[] plan in from a in sizes
            from b in sizes
            from c in sizes
            from standbys in (int[])[0, 1]
            where a >= b && a > 0
            select (PlannedDatacenter[])[new("a", a, 0), new("b", b, standbys), new("c", c, 1)]
        )
        {
            PlacementPlan answer = PlacementPlan.Of(goal, plan);
            if (answer.Checks[0].IsYes)
            {
                Assert.That(answer.Steps, Is.Empty);
                continue;
            }

            Assert.That(
                PlacementPlan.Of(goal, answer.Mended).Checks[0].IsYes,
                Is.True,
                string.Join(',', plan.AsEnumerable())
            );
            (int Added, int Changed) cost = Cost(plan, answer.Mended);
            foreach (
                PlannedDatacenter[] other in from a in sizes
                from b in sizes
                from c in sizes
                from d in (int[])[0, 1, 2]
                from e in (int[])[0, 1]
                where a + b + c + d + e > 0
                select (PlannedDatacenter[])
                    [new("a", a, 0), new("b", b, 0), new("c", c, 0), new("d", d, 0), new("e", e, 0)]
            )
            {
                if (Cost(plan, other).CompareTo(cost) < 0 && PlacementPlan.Of(goal, other).Checks[0].IsYes)
                {
                    Assert.Fail(
                        $"{string.Join(',', plan.AsEnumerable())}: {string.Join(',', answer.Mended)}, but {string.Join(',', other.AsEnumerable())} is a smaller change"
                    );
                }
            }
        }
    }

    /// <summary>New members, and members that change their role, where every member that is there stays.</summary>
    private static (int Added, int Changed) Cost(
        IReadOnlyList<PlannedDatacenter> before,
        IReadOnlyList<PlannedDatacenter> after
    )
    {
        (int added, int changed) = (0, 0);
        foreach (PlannedDatacenter now in after)
        {
            PlannedDatacenter was = before.FirstOrDefault(d => d.Name == now.Name) ?? new(now.Name, 0, 0);
            int more = now.Voters - was.Voters;
            int promoted = Math.Clamp(more, 0, was.Standbys);
            changed += more < 0 ? -more : promoted;
            added += Math.Max(0, more - promoted);
        }

        return (added, changed);
    }

    private static PlannedDatacenter[] Parse(string text) =>
        [
            .. text.Split(',')
                .Select(d => d.Split(':', '+'))
                .Select(d => new PlannedDatacenter(d[0], Number(d[1]), d.Length > 2 ? Number(d[2]) : 0)),
        ];

    private static int Number(string text) => int.Parse(text, System.Globalization.CultureInfo.InvariantCulture);
}
