using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>Shows why no error message may advise to read the key and then repeat a write (rule P3).</summary>
public sealed class LateWriteTests
{
    [Test]
    public void A_write_with_an_unknown_outcome_is_applied_after_a_read_has_missed_it()
    {
        ReplicaCluster cluster = new(3);
        ReplicaNode leader = cluster.WaitForLeader();
        ReplicaNode writer = cluster.Follower;
        cluster.Settle(writer);
        cluster.Delay = (from, _) => (from == writer.Number ? 500 : 1) * ReplicaCluster.Millisecond;

        ProposalRequest write = writer.Propose(7, milliseconds: 100);
        cluster.Until(() => writer.CompletionOf(write) is not null);
        Assert.That(writer.CompletionOf(write)?.Known, Is.EqualTo(WriteOutcome.Unknown));

        ReadRequest read = leader.Read();
        cluster.Until(() => leader.CompletionOf(read) is not null);
        Assert.That(leader.CompletionOf(read)?.Succeeded, Is.True);
        Assert.That(leader.Machine.Seen, Does.Not.Contain(7));

        cluster.Run(1_000);
        Assert.That(leader.Machine.Seen, Does.Contain(7));
    }
}
