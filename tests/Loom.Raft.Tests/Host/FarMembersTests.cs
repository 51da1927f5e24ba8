using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>E9 with real members, which hold the frames that they receive.</summary>
public sealed class FarMembersTests
{
    private const int Attempts = 40;

    // The test looks at an order, not at a time. A member that waits for the commit notice never answers before the
    // leader has committed. It tries again, because the leader measures its links first, and a machine may be busy.
    [Test]
    [Category(Tier.Slow)]
    public async Task A_far_voter_and_a_far_standby_answer_before_the_leader_commits_and_reads_see_it()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewCluster(
            "east",
            "west",
            "south",
            "spare/standby"
        );
        cluster.Settings().Change = options =>
        {
            TimeSpan held = TimeSpan.FromMilliseconds(options.Name == "spare" ? 20 : 100);
            options.TestPeerDelays = cluster.Layout.Members.ToDictionary(m => m.Datacenter, _ => held);
            options.ElectionTimeout = TimeSpan.FromSeconds(3);
        };
        await cluster.StartAllAsync();
        string leader = await cluster.LeaderAsync();

        foreach (string name in (string[])[leader == "east" ? "west" : "east", "spare"])
        {
            Assert.That(await RespondsFirstAsync(cluster[name], cluster[leader]), name);
        }

        await cluster.AssertEqualAsync();
    }

    private static async Task<bool> RespondsFirstAsync(RaftNode member, RaftNode leader)
    {
        for (int i = 0; i < Attempts; i++)
        {
            ProposalResult written = await member.ProposeAsync(new byte[1], RaftCalls.Soon());
            RaftNodeStatus status = leader.Status;
            Assert.That(await leader.ReadBarrierAsync(RaftCalls.Soon()), Is.GreaterThanOrEqualTo(written.Index));
            if (status.Role == ReplicaRole.Leader && status.CommitIndex < written.Index)
            {
                return true;
            }
        }

        return false;
    }
}
