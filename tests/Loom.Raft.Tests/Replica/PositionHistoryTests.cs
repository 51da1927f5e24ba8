using Loom.Raft.Replica;
using Loom.Raft.Tests.Consensus;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>A time is that of the entry that was asked for, or there is none.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class PositionHistoryTests
{
    private readonly MemoryLog log = new(new Configuration(PlacementGoal.Majority, [], []));
    private readonly PositionHistory history = new(0, 0);

    [Test]
    public void Each_entry_has_the_time_of_its_batch()
    {
        Append(at: 10, first: 1, 1, 1, 1);
        history.Note(log, 3, 15);
        Append(at: 20, first: 4, 1, 1);

        Assert.That(Times(term: 1, 1, 3, 4, 5, 6), Is.EqualTo(new long?[] { 10, 10, 20, 20, null }));
    }

    [Test]
    public void A_batch_over_several_terms_has_a_time_for_each()
    {
        Append(at: 10, first: 1, 1);
        Append(at: 20, first: 2, 1, 1, 2, 2, 2, 5);

        Assert.That(Times(term: 1, 1, 3, 4), Is.EqualTo(new long?[] { 10, 20, null }));
        Assert.That(Times(term: 2, 4, 6, 7), Is.EqualTo(new long?[] { 20, 20, null }));
        Assert.That(history.Reached(7, 5), Is.EqualTo(20));
    }

    [Test]
    public void The_entry_of_a_new_leader_does_not_get_the_time_of_the_one_it_replaced()
    {
        Append(at: 10, first: 1, 1, 1, 1);
        Assert.That(history.Reached(3, 2), Is.Null, "this log has another entry there");

        Append(at: 50, first: 2, 2, 2);

        Assert.That(Times(term: 2, 2, 3), Is.EqualTo(new long?[] { 50, 50 }));
        Assert.That(history.Reached(1, 1), Is.EqualTo(10));
    }

    [Test]
    public void An_entry_of_an_older_term_may_replace_that_of_a_newer_one()
    {
        Append(at: 10, first: 1, 1);
        Append(at: 20, first: 2, 3, 3);
        Append(at: 30, first: 2, 2);

        Assert.That((history.Reached(1, 1), history.Reached(2, 2)), Is.EqualTo(((long?)10, (long?)30)));
    }

    [Test]
    public void What_the_ring_has_lost_has_no_time_instead_of_a_later_one()
    {
        for (int index = 1; index <= PositionHistory.Capacity + 10; index++)
        {
            Append(at: index, first: index, 1);
        }

        Assert.That(Times(term: 1, 1, 10, 20), Is.EqualTo(new long?[] { null, null, 20 }));
    }

    [Test]
    public void What_was_there_before_a_start_has_no_time()
    {
        Append(at: 10, first: 1, 1, 1, 1);
        PositionHistory restarted = new(2, 1);
        restarted.Note(log, 3, 99);

        Assert.That((restarted.Reached(2, 1), restarted.Reached(3, 1)), Is.EqualTo(((long?)null, (long?)99)));
    }

    [Test]
    public void Noting_allocates_nothing()
    {
        Append(at: 1, first: 1, 1, 1, 2, 2);

        Assert.That(
            Allocation.Of(() =>
            {
                for (int i = 0; i < 2 * PositionHistory.Capacity; i++)
                {
                    history.Note(log, i % 5, i);
                }
            }),
            Is.Zero
        );
    }

    private long?[] Times(long term, params long[] indexes) => [.. indexes.Select(i => history.Reached(i, term))];

    private void Append(long at, long first, params long[] terms)
    {
        log.Append([.. terms.Select((term, i) => new Entry(first + i, term, EntryKind.NoOp, 0, default))]);
        history.Note(log, log.LastIndex, at);
    }
}
