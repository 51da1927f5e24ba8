using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>
/// E7 with real nodes in this process: the vote of a lost member goes to a standby, so that one more may be lost, and
/// comes back. The waits are thirty times shorter than usual.
/// </summary>
[Parallelizable(ParallelScope.All)]
public sealed class AutopilotTests
{
    [TestCase(false, Category = Tier.Full)]
    [TestCase(true)]
    [Category(Tier.Slow)]
    public async Task A_standby_votes_while_a_voter_is_away(bool comesBackEmpty)
    {
        await using InProcessCluster<RaftNode> cluster = Create(TimeSpan.FromSeconds(1));
        await cluster.StartAllAsync();
        string leader = await cluster.LeaderAsync();
        Assert.That(() => cluster[leader].Status.IsAutopilotIdle, Is.True.After(60_000, 10));
        string[] followers = [.. cluster.Layout.Members.Take(3).Select(m => m.Name).Where(name => name != leader)];
        (string lost, string next) = (followers[0], followers[1]);
        await cluster.StopAsync(lost);
        await RolesAsync(cluster, lost, MemberRole.Suspended, "spare", MemberRole.Voter);

        // One more may be lost now: the leader and the standby are a majority.
        await cluster.StopAsync(next);
        _ = await cluster[leader].ProposeAsync("two of three"u8.ToArray(), RaftCalls.Soon());
        await cluster.StartAsync(next);
        if (comesBackEmpty)
        {
            Directory.Delete(cluster.DirectoryOf(lost), recursive: true);
        }
        await cluster.StartAsync(lost);
        await RolesAsync(cluster, lost, MemberRole.Voter, "spare", MemberRole.Standby);
        _ = await cluster[lost].ReadBarrierAsync(RaftCalls.Soon());
        await cluster.AssertEqualAsync();
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Switched_off_it_only_says_what_it_would_do()
    {
        await using InProcessCluster<RaftNode> cluster = Create(TimeSpan.Zero);
        await cluster.StartAllAsync();
        RaftNode leader = cluster[await cluster.LeaderAsync()];
        Assert.That(
            () => leader.Status.Autopilot,
            Is.EqualTo("The autopilot is switched off. If it were on: Nothing to do: every voter is heard.")
                .After(60_000, 10)
        );
        Assert.That(leader.Status.IsAutopilotIdle, Is.False, "the dashboard must say that it is off");
    }

    private static InProcessCluster<RaftNode> Create(TimeSpan timeout)
    {
        InProcessCluster<RaftNode> cluster = RaftNodeKind.NewCluster("east", "west", "south", "spare/standby");
        cluster.Settings().Change = options => options.AutopilotFailoverDelay = timeout;
        return cluster;
    }

    private static async Task RolesAsync(
        InProcessCluster<RaftNode> cluster,
        string one,
        MemberRole role,
        string other,
        MemberRole otherRole
    )
    {
        CancellationToken limit = RaftCalls.Soon();
        while (!cluster.Running.All(n => Has(n.Configuration, one, role) && Has(n.Configuration, other, otherRole)))
        {
            if (limit.IsCancellationRequested)
            {
                Assert.Fail(
                    $"{one} is not {role}, or {other} not {otherRole}, after a minute:\n"
                        + string.Join('\n', cluster.Running.Select(Describe))
                );
            }
            await Task.Delay(50, CancellationToken.None);
        }
    }

    private static bool Has(Configuration configuration, string name, MemberRole role) =>
        !configuration.IsJoint && configuration.Members.Where(m => m.Name == name).All(m => m.Role == role);

    private static string Describe(RaftNode node) =>
        $"{node.Status.MemberId} {node.Status.Role} {node.Status.Autopilot}: {string.Join(", ", node.Configuration.Members.Select(m => $"{m.Name} {m.Id} {m.Role}"))}";
}
