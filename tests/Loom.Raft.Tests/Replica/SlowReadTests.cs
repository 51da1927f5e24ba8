using Loom.Raft.Replica;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>A read index that takes longer than the replica waits before it asks again (R1).</summary>
public sealed class SlowReadTests
{
    /// <summary>The election timeout is 1 s, and the barrier asks again after half of it.</summary>
    [TestCase(600)]
    [TestCase(2500)]
    public void Reads_pass_although_every_answer_is_late(int milliseconds)
    {
        ReplicaCluster cluster = new(3);
        cluster.WaitForLeader();
        ReplicaNode follower = cluster.Follower;
        cluster.Lose = (_, _, sent) =>
        {
            if (sent is not Raft.Consensus.ReadIndexResponse response)
            {
                return false;
            }

            cluster.Schedule(milliseconds * ReplicaCluster.Millisecond, () =>
                follower.Handle(new PeerMessage(response))
            );
            return true;
        };

        ReadRequest first = follower.Read(milliseconds: 7000);
        cluster.Run(100);
        ReadRequest second = follower.Read(milliseconds: 7000);
        cluster.Until(() => follower.CompletionOf(first) is not null);
        Assert.That(follower.CompletionOf(first)!.Value.Succeeded);
        Assert.That(follower.CompletionOf(second), Is.Null, "it came after the first round was asked");
        cluster.Until(() => follower.CompletionOf(second) is not null);
        Assert.That(follower.CompletionOf(second)!.Value.Succeeded);
    }
}
