using Loom.AspNetCore.Calls;
using Loom.Raft;
using Loom.TestSupport;

namespace Loom.AspNetCore.Tests.Etcd;

internal sealed class NodeAddressesTests
{
    // Go's client synced in the first moment of a cluster, and kept one endpoint of three.
    [TestCase(true, null, "http://greeting:2379")]
    [TestCase(true, "http://log:2379", "http://greeting:2379")]
    [TestCase(false, "http://log:2379", "http://log:2379")]
    public async Task A_connected_member_is_where_its_greeting_says(bool isConnected, string? logged, string shown)
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        Member other = new(new MemberId(77), 1, "b", "west", MemberRole.Voter, [], logged is null ? [] : [logged]);
        RaftNodeStatus raft = store.Status.Raft with
        {
            Peers = [new PeerStatus(other.Id, isConnected, 0, 0) { ClientUrls = ["http://greeting:2379"] }],
        };

        Assert.That(new NodeAddresses().Of(other, raft), Is.EqualTo(new[] { shown }));
    }

    [Test]
    public async Task A_member_shows_what_it_advertises_before_the_leader_has_written_that_down()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        RaftNodeStatus raft = store.Status.Raft;
        Member self = new(raft.MemberId, 1, "a", "west", MemberRole.Voter, [], []);
        NodeAddresses addresses = new() { Advertised = ["http://a:2379"], Bound = ["http://0.0.0.0:2379"] };

        Assert.That(addresses.Of(self, raft), Is.EqualTo(addresses.Advertised));
    }
}
