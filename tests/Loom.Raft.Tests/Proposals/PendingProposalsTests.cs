using Loom.Raft.Model;
using Loom.Raft.Proposals;
using NUnit.Framework;

namespace Loom.Raft.Tests.Proposals;

public sealed class PendingProposalsTests
{
    [Test]
    public void The_floor_rises_only_over_what_is_settled()
    {
        PendingProposals window = new(4);
        Pending[] all = Enumerable.Range(0, 4).Select(_ => New()).ToArray();
        foreach (Pending one in all)
        {
            one.Id = new ProposalId(9, window.Add(one));
        }

        Assert.That(window.Fits(1), Is.False);
        window.Settle(all[1], 2);
        Assert.That(window.Floor, Is.EqualTo(1));
        Assert.That(
            !window.Fits(1),
            "a hole above the floor is no place: the session would meet a sequence beyond its window"
        );
        window.Settle(all[0], 1);
        Assert.That(window.Floor, Is.EqualTo(3));
        Assert.That(window.Find(2), Is.Null);
        Assert.That(window.Find(3), Is.SameAs(all[2]));
        Assert.That(window.Find(7), Is.Null, "another number of the same slot");
    }

    [Test]
    public void An_attempt_is_superseded_only_by_a_later_term_at_or_before_its_place()
    {
        Pending pending = New();
        pending.Begin(1);
        Assert.That(pending.NoOpenAttempt, Is.False);
        Assert.That(pending.Supersede(5, 9), Is.False, "no receipt: nobody knows where it is");
        Assert.That(pending.Receipt(1, 10, 3));
        Assert.That(pending.Supersede(10, 3), Is.False, "that is the entry itself");
        Assert.That(pending.Supersede(11, 4), Is.False, "behind it");
        Assert.That(pending.Supersede(9, 2), Is.False, "an older term before it");
        Assert.That(pending.Supersede(10, 4));
        Assert.That(pending.NoOpenAttempt);
    }

    [Test]
    public void Attempts_that_are_no_longer_followed_count_as_open_for_ever()
    {
        Pending pending = New();
        List<ulong> forgotten = new();
        for (ulong tag = 1; tag <= 9; tag++)
        {
            forgotten.Add(pending.Begin(tag));
        }

        Assert.That(forgotten, Is.EqualTo(new ulong[] { 0, 0, 0, 0, 1, 2, 3, 4, 5 }));
        for (ulong tag = 1; tag <= 9; tag++)
        {
            pending.Refused(tag);
        }

        Assert.That(pending.NoOpenAttempt, Is.False, "P3: the first five may be in a log");
    }

    private static Pending New() => new() { Kind = EntryKind.Command, Payload = default };
}
