using Loom.Raft.Consensus;
using Loom.Raft.Replica;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>S5: a difference is found within seconds, however few entries follow it. The clock is the test's own.</summary>
public sealed class TimedComparisonTests
{
    [Test]
    public void A_wrong_entry_is_found_within_three_seconds([Values] bool writesGoOn, [Values] bool isUpgraded)
    {
        ReplicaCluster cluster = Start(3, upgraded: isUpgraded ? 1 : 0);
        ReplicaNode wrong = cluster.Nodes[0];
        cluster.Settle(wrong);
        wrong.Machine.WrongFrom = 1;
        cluster.Leader!.Propose(1);
        for (int number = 2; number < 12; number++)
        {
            cluster.Run(300);
            if (writesGoOn)
            {
                cluster.Leader?.Propose(number);
            }
        }

        Assert.That(cluster.Nodes.Select(node => node.Replica.QuarantinedAt > 0), Is.EqualTo([true, false, false]));
        Assert.That(
            wrong.Replica.VersionConflict,
            isUpgraded ? Does.Contain("Loom 0.9.1, and those that disagree run 0.9.0") : Is.Null
        );

        wrong.Machine.WrongFrom = long.MaxValue;
        cluster.HoldTransfers = false;
        cluster.Run(30_000);
        Assert.That(
            cluster.Nodes.Select(node => node.Replica.QuarantinedAt + node.Replica.StatesDifferAt),
            Is.All.Zero
        );
    }

    [Test]
    public void Two_halves_name_each_others_version_although_their_first_reports_were_lost()
    {
        ReplicaCluster cluster = Start(4, upgraded: 2);
        cluster.Lose = (_, _, message) => message is StateReport;
        cluster.Nodes[0].Machine.WrongFrom = 1;
        cluster.Nodes[1].Machine.WrongFrom = 1;
        cluster.Leader!.Propose(1);
        cluster.Run(10_000);

        cluster.Lose = (_, _, _) => false;
        cluster.Run(3000);

        Assert.That(cluster.Nodes.Select(node => node.Replica.QuarantinedAt), Is.All.Zero);
        Assert.That(
            cluster.Nodes.Select(node => node.Replica.CaptureStatus().VersionConflict),
            Has.All.Contain("0.9.1")
        );
    }

    private static ReplicaCluster Start(int members, int upgraded)
    {
        ReplicaCluster cluster = new(members, configure: options =>
            options with
            {
                IdleReportInterval = StateExchange.Interval,
                Version = (int)options.Id.Value <= upgraded ? "0.9.1" : "0.9.0",
            }
        )
        {
            HoldTransfers = true,
        };
        cluster.WaitForLeader();
        return cluster;
    }
}
