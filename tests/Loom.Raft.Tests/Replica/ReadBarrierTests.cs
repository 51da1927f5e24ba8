using Loom.Raft.Consensus;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

public sealed class ReadBarrierTests
{
    private const long Millisecond = 1_000_000;

    private readonly List<ReadCompletion> done = [];
    private ReadBarrier barrier = null!;

    [SetUp]
    public void SetUp()
    {
        done.Clear();
        barrier = new ReadBarrier(
            new ReplicaOptions
            {
                Id = new MemberId(1),
                Incarnation = 1,
                Seed = 1,
                ClusterId = 1,
                MaxWaitingReads = 4,
            },
            done
        );
    }

    [Test]
    public void All_that_wait_share_a_round_and_later_ones_take_the_next()
    {
        ReadRequest first = Ask();
        ReadRequest second = Ask();
        Assert.That(barrier.NextRound(0), Is.EqualTo(1));
        ReadRequest late = Ask();
        Assert.That(barrier.NextRound(0), Is.Zero, "one round at a time");

        barrier.OnResponse(0, new ReadResponse(1, 10), applied: 10);
        Assert.That(
            done.Select(d => d.Request),
            Is.EqualTo(new[] { first, second }),
            "the late one was not in the round (R1)"
        );

        Assert.That(barrier.NextRound(0), Is.EqualTo(2));
        barrier.OnResponse(0, new ReadResponse(2, 12), applied: 10);
        Assert.That(done, Has.Count.EqualTo(2), "12 is not applied");
        barrier.OnApplied(11);
        Assert.That(done, Has.Count.EqualTo(2));
        barrier.OnApplied(12);
        Assert.That(done[^1], Is.EqualTo(new ReadCompletion(late, 0, 12)));
    }

    [Test]
    public void A_refused_round_is_asked_again_and_its_late_answer_serves_only_those_that_were_in_it()
    {
        ReadRequest request = Ask();
        Assert.That(barrier.NextRound(0), Is.EqualTo(1));
        barrier.OnResponse(0, new ReadResponse(1, -1), 0);
        Assert.That(barrier.NextRound(0), Is.Zero, "after a pause");
        long again = barrier.SweepAt;
        ReadRequest later = Ask();
        Assert.That(barrier.NextRound(again), Is.EqualTo(2));
        barrier.OnResponse(again, new ReadResponse(1, 5), 5);
        Assert.That(done.Single(), Is.EqualTo(new ReadCompletion(request, 0, 5)));
        barrier.OnResponse(again, new ReadResponse(2, 7), 7);
        Assert.That(done.Skip(1).Single(), Is.EqualTo(new ReadCompletion(later, 0, 7)));
    }

    [Test]
    public void Far_from_the_leader_a_read_does_not_wait_for_the_round_before_it()
    {
        long now = AnswerRounds(5, 40 * Millisecond);
        ReadRequest first = Ask();
        Assert.That(barrier.NextRound(now), Is.EqualTo(6));
        ReadRequest late = Ask();
        Assert.That(barrier.IsAsking, Is.False, "its caller must wake the loop");
        Assert.That(barrier.NextRound(now), Is.Zero);
        Assert.That(barrier.SweepAt - now, Is.InRange(1, 3 * Millisecond));
        Assert.That(barrier.NextRound(barrier.SweepAt), Is.EqualTo(7));

        barrier.OnResponse(now + (40 * Millisecond), new ReadResponse(6, 10), applied: 12);
        Assert.That(done.Single(), Is.EqualTo(new ReadCompletion(first, 0, 10)));
        barrier.OnResponse(now + (43 * Millisecond), new ReadResponse(7, 12), applied: 12);
        Assert.That(done[^1], Is.EqualTo(new ReadCompletion(late, 0, 12)));
    }

    [TestCase(5, 40, 16)]
    [TestCase(1, 400, 1)]
    [TestCase(20, 1, 1)]
    public void A_silent_leader_gets_few_rounds(int earlierRounds, int milliseconds, int expected)
    {
        long now = AnswerRounds(earlierRounds, milliseconds * Millisecond);
        int sent = 0;
        for (int i = 0; i < 30; i++)
        {
            ReadRequest request = Ask();
            sent += barrier.NextRound(now + (i * 3 * Millisecond)) == 0 ? 0 : 1;
            barrier.Abandon(request);
        }

        Assert.That(sent, Is.EqualTo(expected));
    }

    [Test]
    public void A_silent_round_is_asked_again()
    {
        Ask();
        barrier.NextRound(0);
        long silence = barrier.SweepAt;
        barrier.Sweep(silence, RaftErrorCode.DeadlineExceeded);
        Assert.That(barrier.NextRound(silence), Is.EqualTo(2));
    }

    [Test]
    public void A_new_leader_voids_the_round()
    {
        Ask();
        barrier.NextRound(0);
        barrier.OnLeaderChanged(3);
        barrier.OnResponse(3, new ReadResponse(1, 5), 5);
        Assert.That(done, Is.Empty);
        Assert.That(barrier.NextRound(3), Is.EqualTo(2));
    }

    [Test]
    public void Deadlines_and_bounds_hold()
    {
        ReadRequest slow = Ask(deadline: 100);
        ReadRequest abandoned = Ask();
        Ask();
        Ask();
        ReadRequest fifth = Ask();
        Assert.That(done.Single(), Is.EqualTo(new ReadCompletion(fifth, RaftErrorCode.Overloaded, 0)));

        barrier.NextRound(0);
        barrier.Abandon(abandoned);
        barrier.Abandon(abandoned);
        barrier.OnResponse(0, new ReadResponse(1, 9), applied: 1);
        barrier.Sweep(100, RaftErrorCode.DeadlineExceeded);
        Assert.That(done.Skip(1).Select(d => d.Request), Is.EqualTo(new[] { abandoned, slow }));
        barrier.OnApplied(9);
        Assert.That(done, Has.Count.EqualTo(5), "each exactly once");
        Assert.That(done.Select(d => d.Request), Is.Unique);
    }

    /// <summary>Lets some rounds pass one after the other, and returns the time at their end.</summary>
    private long AnswerRounds(int count, long roundTrip)
    {
        for (int i = 0; i < count; i++)
        {
            Ask();
            barrier.OnResponse((i + 1) * roundTrip, new ReadResponse(barrier.NextRound(i * roundTrip), 0), 0);
        }

        barrier.Sweep(count * roundTrip, RaftErrorCode.DeadlineExceeded);
        done.Clear();
        return count * roundTrip;
    }

    private ReadRequest Ask(long deadline = 1_000_000_000_000)
    {
        ReadRequest request = new(deadline);
        barrier.Submit(0, request, 0, term: 1);
        return request;
    }
}
