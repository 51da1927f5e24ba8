using Loom.Raft.Proposals;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>
/// Connections break, members die, disks hang. Then as many voters are killed as the leader's status allows, whichever
/// they are: the others must take a write.
/// </summary>
[TestFixture]
public sealed class FurtherLossesTests
{
    [Test]
    [Category(Tier.Full)]
    public void Writes_go_on_after_any_loss_that_the_status_allows()
    {
        int losses = 0;
        int seeds = TestRun.Samples(400);
        for (int seed = 1; seed <= seeds; seed++)
        {
            losses += Run(new Random(seed), $"seed {seed}");
        }

        Assert.That(losses, Is.GreaterThan(seeds / 2), "too little happened to prove anything");
    }

    private static int Run(Random random, string run)
    {
        int voters = random.Next(2) == 0 ? 3 : 5;
        ReplicaCluster cluster = new(voters, standbys: random.Next(2));
        cluster.WaitForLeader();
        Disturb(cluster, random);
        cluster.ShowConnections();
        for (int i = 0; i < 100; i++)
        {
            _ = cluster.Leader?.Propose(i);
            cluster.Run(100);
        }

        if (
            cluster.Leader is not { } leader
            || leader.Replica.CaptureStatus() is not { NoQuorum: false } status
            || !FurtherLosses.CanCommit(cluster.Configuration, status.MissingVoters)
        )
        {
            return 0;
        }

        int allowed = FurtherLosses.OfVoters(cluster.Configuration, status.MissingVoters, status.CutLinks);
        ReplicaNode[] killed =
        [
            .. cluster.Nodes[..voters].Where(n => n.Alive).OrderBy(_ => random.Next()).Take(allowed),
        ];
        foreach (ReplicaNode node in killed)
        {
            cluster.Kill(node);
        }

        cluster.ShowConnections();
        Assert.That(
            TakesWrite(cluster),
            $"{run}: missing {Text(status.MissingVoters)}, apart {Text(status.CutLinks)}, then lost {Text(killed.Select(n => n.Id))}"
        );
        return killed.Length;
    }

    private static void Disturb(ReplicaCluster cluster, Random random)
    {
        ReplicaNode[] nodes = [.. cluster.Nodes.OrderBy(_ => random.Next())];
        for (int i = random.Next(3); i > 0; i--)
        {
            int one = random.Next(nodes.Length - 1);
            cluster.Cut(nodes[one], nodes[random.Next(one + 1, nodes.Length)]);
        }

        nodes[0].HoldDisk = random.Next(4) == 0;
        if (random.Next(3) == 0)
        {
            cluster.Kill(nodes[1]);
        }
    }

    /// <summary>Within a minute, at whichever member leads.</summary>
    private static bool TakesWrite(ReplicaCluster cluster)
    {
        for (int i = 0; i < 60; i++)
        {
            ProposalRequest? write = cluster.Leader?.Propose(1000 + i);
            ReplicaNode? leader = cluster.Leader;
            cluster.Run(1000);
            if (write is not null && leader!.CompletionOf(write) is { Succeeded: true })
            {
                return true;
            }
        }

        return false;
    }

    private static string Text<T>(IEnumerable<T> things) => $"[{string.Join(' ', things)}]";
}
