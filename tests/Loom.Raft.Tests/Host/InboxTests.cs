using Loom.Raft.Host;
using Loom.Raft.Platform;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

public sealed class InboxTests
{
    /// <summary>P5: a peer that sends one-byte chunks must not fill our memory with signs of life.</summary>
    [Test]
    public void One_sign_of_life_per_peer_waits_for_the_loop()
    {
        Inbox inbox = new(new Signal());
        for (int i = 0; i < 1000; i++)
        {
            inbox.PostHeard(new MemberId(1 + (ulong)(i % 2)));
        }
        List<ReplicaEvent> taken = inbox.TakeAll([]);
        Assert.That(taken, Has.Count.EqualTo(2).And.All.InstanceOf<PeerHeard>());
        inbox.PostHeard(new MemberId(1));
        Assert.That(inbox.TakeAll([]), Has.Count.EqualTo(1), "the next one counts again");
    }

    /// <summary>P7: each other place would change the order of the writes, or an entry that the loop has.</summary>
    [Test]
    public void A_write_joins_only_the_newest_request_and_none_that_the_loop_has_taken()
    {
        Inbox inbox = new(new Signal());
        Add(inbox, mayShare: true);
        Add(inbox, mayShare: false);
        Assert.That(Join(inbox, 1), Is.Null);
        Assert.That(Add(inbox, mayShare: true), Is.SameAs(Join(inbox, 1)));
        inbox.TakeAll([]);
        Assert.That(Join(inbox, 1), Is.Null);
    }

    [TestCase(1, 1000, 1 << 20, 64, TestName = "An_entry_takes_64_writes")]
    [TestCase(4094, 1000, 1 << 20, 8, TestName = "An_entry_takes_32_KiB")]
    [TestCase(1, 10, 1 << 20, 10, TestName = "Joined_writes_count_against_the_places_of_the_inbox")]
    [TestCase(100, 1000, 450, 5, TestName = "Joined_writes_count_against_the_bytes_of_the_inbox")]
    public void Joining_is_bounded(int bytes, int maxEvents, int maxBytes, int expected)
    {
        Inbox inbox = new(new Signal(), maxBytes, maxEvents);
        ProposalRequest request = Add(inbox, mayShare: true, bytes);
        for (int i = 0; i < 100; i++)
        {
            Join(inbox, bytes);
        }

        Assert.That(request.Count, Is.EqualTo(expected));
    }

    private static ProposalRequest Add(Inbox inbox, bool mayShare, int bytes = 1)
    {
        ProposalRequest request = new(new byte[bytes], 0) { MayShare = mayShare };
        Assert.That(inbox.TryAdd(new ProposalRequested(request), bytes));
        return request;
    }

    private static ProposalRequest? Join(Inbox inbox, int bytes) => inbox.TryJoin(new byte[bytes], false, "", 0, out _);
}
