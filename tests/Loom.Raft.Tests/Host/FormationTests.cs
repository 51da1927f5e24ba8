using Loom.Raft.Host;
using Loom.Raft.Transport;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>What the host makes of formation: nothing waits that need not.</summary>
public sealed class FormationTests
{
    /// <summary>
    /// Before there is a replica nobody takes events: a failure must not lie in the inbox until it ends the member that
    /// has just formed.
    /// </summary>
    [Test]
    public async Task A_thread_that_fails_before_the_cluster_has_formed_is_told_at_once()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        using ReplicaHost host = new(RaftNode.SettingsFor(cluster.Options("east"), 7), new ListMachine());
        host.Start(CancellationToken.None);
        ((IPeerEvents)host).Failed(new InvalidOperationException("the thread of a channel"));
        Assert.That(
            () => (host.Status().Role, host.Status().Failure),
            Is.EqualTo((ReplicaRole.Failed, "the thread of a channel")).After(60_000, 5)
        );
    }

    /// <summary>
    /// Goal: a call is not refused for a cluster that has formed. Method: the call's timeout for it (1.5 s) ends while
    /// this member opens its state.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task The_first_write_waits_for_the_state_of_a_cluster_that_has_formed()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        List<RaftNode> nodes = [];
        try
        {
            using ManualResetEventSlim opening = new();
            foreach (InitialMember member in cluster.Layout.Members)
            {
                ListMachine machine = new() { OnOpen = nodes.Count == 0 ? opening.Wait : null };
                nodes.Add(
                    await RaftNode.OpenAsync(
                        RaftNode.SettingsFor(cluster.Options(member.Name), (ulong)nodes.Count + 7),
                        machine
                    )
                );
            }
            Task<ProposalResult> first = nodes[0].ProposeAsync(new byte[] { 1 }, RaftCalls.Soon()).AsTask();
            await Task.Delay(2500);
            Assert.That(first.IsCompleted, Is.False, "it was refused");
            opening.Set();
            Assert.That((await first).Index, Is.Positive);
        }
        finally
        {
            foreach (RaftNode node in nodes)
            {
                await node.DisposeAsync();
            }
        }
    }

    /// <summary>
    /// Goal: status tells an operator which member is missing, and not one that has come since. Method: the second
    /// member starts after the first has called in vain; the third never does.
    /// </summary>
    [Test]
    public async Task A_member_that_was_reached_while_the_cluster_forms_is_in_no_trouble()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        await using RaftNode first = await RaftNode.OpenAsync(
            RaftNode.SettingsFor(cluster.Options(cluster.Layout.Members[0].Name), 7),
            new ListMachine()
        );
        Assert.That(() => InTrouble(first), Is.EqualTo(2).After(60_000, 10));
        await using RaftNode second = await RaftNode.OpenAsync(
            RaftNode.SettingsFor(cluster.Options(cluster.Layout.Members[1].Name), 8),
            new ListMachine()
        );
        Assert.That(() => InTrouble(first), Is.EqualTo(1).After(60_000, 10));

        static int InTrouble(RaftNode node) => node.Status.Peers.Count(peer => peer.Problem.Length > 0);
    }

    /// <summary>
    /// Each step of formation calls the peers at once: with back-offs of half a minute and more the cluster is formed
    /// as soon as the last voter is there.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task Formation_waits_for_no_back_off()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        List<RaftNode> nodes = [];
        try
        {
            foreach (InitialMember member in cluster.Layout.Members)
            {
                HostSettings settings = RaftNode.SettingsFor(cluster.Options(member.Name), (ulong)nodes.Count + 7);
                settings = settings with
                {
                    Channels = settings.Channels with { BackOffFirst = 30_000_000_000, BackOffMost = 60_000_000_000 },
                    ListenTime = TimeSpan.FromMilliseconds(200),
                };
                nodes.Add(await RaftNode.OpenAsync(settings, new ListMachine()));
            }
            foreach (RaftNode node in nodes)
            {
                await node.WaitForLeaderAsync(RaftCalls.Soon());
            }
        }
        finally
        {
            foreach (RaftNode node in nodes)
            {
                await node.DisposeAsync();
            }
        }
    }
}
