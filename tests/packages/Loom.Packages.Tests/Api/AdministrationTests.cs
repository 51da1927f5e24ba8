using Loom.Packages.Tests.Support;
using Loom.Testing;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using NUnit.Framework;

namespace Loom.Packages.Tests.Api;

/// <summary>An operator's tasks as an application writes them. This project sees no internal member of Loom.</summary>
[TestFixture]
internal sealed class AdministrationTests
{
    [Test]
    public async Task The_status_names_the_leader_the_missing_members_and_a_lost_quorum()
    {
        await using LoomTestCluster cluster = new();
        string leader = cluster.Leader!;
        string follower = cluster.Datacenters.First(name => name != leader);

        LoomStatus before = cluster[follower].Status;
        Assert.That((before.Role, before.IsLeader, before.HasQuorum), Is.EqualTo((ReplicaRole.Follower, false, true)));
        Assert.That((before.Leader?.Name, before.Leader?.Id), Is.EqualTo((leader, cluster[leader].Status.MemberId)));
        Assert.That(before.MissingMembers, Is.Empty);
        Assert.That(before.FaultTolerance, Is.EqualTo("You can lose any one member."));

        cluster.Cut(follower);

        LoomStatus cutOff = cluster[follower].Status;
        Assert.That((cutOff.HasQuorum, cutOff.Leader), Is.EqualTo((false, (LoomMember?)null)));
        Assert.That(cluster[leader].Status.IsLeader);
        Assert.That(cluster[leader].Status.MissingMembers.Select(member => member.Name), Is.EqualTo([follower]));
    }

    [Test]
    public async Task An_alarm_is_raised_listed_and_disarmed()
    {
        await using LoomTestStore test = new();
        LoomStore store = test.Store;
        MemberId self = store.Status.MemberId;

        Alarm raised = await store.Maintenance.RaiseAlarmAsync(AlarmKind.NoSpace, self);

        Assert.That((raised.Kind, raised.MemberId, raised.IsAutomatic), Is.EqualTo((AlarmKind.NoSpace, self, false)));
        Assert.That(store.Status.Alarms, Is.EqualTo([raised]));
        Assert.That(await store.Maintenance.DisarmAlarmAsync(AlarmKind.NoSpace, self), Is.EqualTo(raised));
        Assert.That(await store.Maintenance.DisarmAlarmAsync(AlarmKind.NoSpace, self), Is.Null);
        Assert.That(store.Status.Alarms, Is.Empty);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Members_are_added_moved_and_removed()
    {
        await using InProcessCluster<WebApplication> fleet = await WebServers.StartAsync(3, (_, _) => { });
        ILoomCluster cluster = fleet.Get<ILoomReplica>().Cluster;

        LoomMember added = await cluster.AddMemberAsync("new", ["http://127.0.0.1:1"], "dc0", MemberRole.Learner);
        Assert.That((added.Name, added.Datacenter, added.Role), Is.EqualTo(("new", "dc0", MemberRole.Learner)));

        await cluster.UpdatePeerUrlsAsync(added.Id, ["http://127.0.0.1:2"]);
        Assert.That(
            cluster.Members.Single(member => member.Id == added.Id).PeerUrls,
            Is.EqualTo(["http://127.0.0.1:2"])
        );

        MemberChange add = MemberChange.Add("newer", ["http://127.0.0.1:3"], "dc1", MemberRole.Learner);
        IReadOnlyList<LoomMember> after = await cluster.ChangeMembersAsync([MemberChange.Remove(added.Id), add]);
        Assert.That(after.Select(member => member.Name), Is.EquivalentTo(["m0", "m1", "m2", "newer"]));

        // A retry of the same change adds no second member.
        Assert.That(await cluster.ChangeMembersAsync([add]), Has.Count.EqualTo(4));

        await cluster.RemoveMemberAsync(add.MemberId);
        Assert.That(cluster.Members.Select(member => member.Name), Is.EquivalentTo(["m0", "m1", "m2"]));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task Leadership_and_votes_move_and_a_risky_change_needs_a_reason()
    {
        await using InProcessCluster<WebApplication> fleet = await WebServers.StartAsync(3, (_, _) => { });
        ILoomReplica[] stores = [.. Enumerable.Range(0, 3).Select(fleet.Get<ILoomReplica>)];
        ILoomReplica first = stores.Single(store => store.Status.IsLeader);
        ILoomReplica next = stores.First(store => store != first);
        MemberId former = first.Status.MemberId;

        await first.Cluster.TransferLeadershipAsync(next.Status.MemberId);
        await Wait.UntilAsync(() => next.Status is { IsLeader: true, MissingMembers: [] });

        ILoomCluster cluster = next.Cluster;
        MemberChange[] demote = [MemberChange.Demote(former)];
        MembershipException? refused = await Assert.ThrowsAsync<MembershipException>(() =>
            cluster.DemoteMemberAsync(former)
        );
        Assert.That(refused?.Reason, Is.EqualTo(MembershipRefusal.LessTolerance));
        Assert.That(() => cluster.PreviewMemberChanges(demote), Throws.TypeOf<MembershipException>());

        MemberChangePreview preview = cluster.PreviewMemberChanges(demote, acceptRisk: "a test");
        Assert.That(RoleIn(preview.Members), Is.EqualTo(MemberRole.Standby));
        Assert.That(preview.FaultTolerance, Is.Not.Empty.And.Not.EqualTo(next.Status.FaultTolerance));
        Assert.That(RoleIn(cluster.Members), Is.EqualTo(MemberRole.Voter), "a preview changes nothing");

        Assert.That(
            RoleIn(await cluster.ChangeMembersAsync(demote, acceptRisk: "a test")),
            Is.EqualTo(MemberRole.Standby)
        );

        await first.ReadBarrierAsync();
        await cluster.PromoteMemberAsync(former);
        Assert.That(RoleIn(cluster.Members), Is.EqualTo(MemberRole.Voter));

        MemberRole RoleIn(IReadOnlyList<LoomMember> members) => members.Single(member => member.Id == former).Role;
    }
}
