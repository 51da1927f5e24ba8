using Loom.Raft.Consensus.Membership;
using Loom.Raft.Tests.Topology;
using Loom.Raft.Topology;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>E11: no configuration grows beyond its limits.</summary>
public sealed class LargeClusterTests
{
    [Test]
    [Category(Tier.Full)]
    public async Task An_emptied_member_of_a_full_cluster_waits_for_a_free_place_and_writes_go_on()
    {
        await using InProcessCluster<RaftNode> cluster = Listed(voters: 3, standbys: 60);
        await cluster.StartAllAsync("m0", "m1", "m2", "m3");
        RaftNode voter = cluster["m0"];
        Assert.That(() => Named(voter, "m3").Incarnation, Is.Not.Zero.After(60_000, 20));
        MemberId old = Named(voter, "m3").Id;
        await cluster.StopAsync("m3");
        Directory.Delete(cluster.DirectoryOf("m3"), recursive: true);
        RaftNode emptied = await cluster.StartAsync("m3");
        Assert.That(
            () => string.Join(' ', emptied.Status.Peers.Select(peer => peer.Problem)),
            Does.Contain("remove a member that is not needed").After(60_000, 20)
        );
        _ = await voter.ProposeAsync("goes on"u8.ToArray(), RaftCalls.Soon());

        _ = await voter.ChangeMembersAsync(new([MemberStep.Remove(Named(voter, "m62").Id)]), RaftCalls.Soon());
        Assert.That(() => voter.Configuration.Find(old), Is.Null.After(60_000, 20));
        _ = await emptied.ReadBarrierAsync(RaftCalls.Soon());
    }

    [TestCase(10, 0, "10 voters, and it may have 9; make the other members standbys")]
    [TestCase(3, 61, "64 members, and it may have 63")]
    public async Task A_list_that_is_too_large_is_refused(int voters, int standbys, string why)
    {
        await using InProcessCluster<RaftNode> cluster = Listed(voters, standbys);
        Assert.That(
            await RaftCalls.Thrown(() => cluster.StartAsync("m0")),
            ErrorCode.Is(RaftErrorCode.CannotOpen).And.Message.Contains(why)
        );
    }

    /// <summary>The list that <c>etcdctl member add</c> prints has no roles, so each standby looks like a voter.</summary>
    [Test]
    public async Task A_member_that_only_joins_may_list_more_than_nine_voters()
    {
        await using InProcessCluster<RaftNode> cluster = Listed(voters: 10, standbys: 0);
        RaftNode joining = await cluster.StartAsync("m0", options => options.JoinOnly = true);
        Assert.That(joining.Status.ClusterId, Is.Zero);

        RaftNodeOptions restored = cluster.Options("m1");
        restored.JoinOnly = true;
        Assert.That(() => RaftRestoration.Check(restored), Throws.TypeOf<RaftException>(), "a restore forms a cluster");
    }

    [Test]
    public void Voters_that_leave_count_until_the_change_is_done()
    {
        Configuration full = Cluster(voters: 3, standbys: 60);
        MemberStep add = MemberStep.Add(new MemberId(99), "new", "d0", MemberRole.Standby, ["http://new:1"]);
        Assert.That(
            Plan(full, add, MemberStep.Remove(new MemberId(1))).Refusal,
            Is.EqualTo(MembershipRefusal.TooManyMembers)
        );
        Assert.That(Plan(full, add, MemberStep.Remove(new MemberId(63))).Wanted, Is.Not.Null);
    }

    [TestCase(9, false)]
    [TestCase(8, true)]
    public void A_tenth_voter_is_refused(int voters, bool isMade)
    {
        Configuration current = Cluster(voters, standbys: 1);
        Member standby = current.Members[^1];
        Assert.That(Plan(current, MemberStep.Promote(standby.Id)).Wanted is not null, Is.EqualTo(isMade));
        Assert.That(
            JointConsensus.Towards(current, VoteMove.Of(current, [], [standby]).Wanted) is not null,
            Is.EqualTo(isMade)
        );
    }

    private static Member Named(RaftNode node, string name) => node.Configuration.Members.First(m => m.Name == name);

    private static InProcessCluster<RaftNode> Listed(int voters, int standbys) =>
        RaftNodeKind.NewCluster([
            .. Enumerable.Range(0, voters + standbys).Select(i => i < voters ? $"m{i}" : $"m{i}/standby"),
        ]);

    private static Configuration Cluster(int voters, int standbys) =>
        Placements.Of(
            PlacementGoal.Majority,
            string.Join(' ', Enumerable.Range(0, voters + standbys).Select(i => $"{(i < voters ? "" : "~")}d{i % 3}"))
        );

    private static PlannedChange Plan(Configuration current, params MemberStep[] steps) =>
        new MembershipPlan(current, _ => true).Apply(new MembershipChange(steps));
}
