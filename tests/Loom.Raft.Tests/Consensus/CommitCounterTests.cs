using Loom.Raft.Consensus;
using Loom.Raft.Model;
using NUnit.Framework;

namespace Loom.Raft.Tests.Consensus;

/// <summary>E9 on a follower. It is member 2, and member 1 leads. The test writes the messages of all others.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class CommitCounterTests
{
    private const ulong Second = 1 << 1;
    private const ulong Third = 1 << 2;

    private readonly List<Message> sent = [];
    private CoreNode node = Open(Configurations.Of(3, standbys: 1));

    private long Commit => node.Core.Commit;

    private IEnumerable<(long Term, long Index)> Reports =>
        sent.Where(m => m.To.Value != 1).Select(m => (m.Term, ((AppendAccepted)m).Match));

    [Test]
    public void The_own_log_counts_once_it_is_flushed()
    {
        Append(term: 1, Second, NoOp(1, 1));
        Report(from: 1, term: 1, match: 1);
        Assert.That(Commit, Is.Zero);
        Flush();
        Assert.That(Commit, Is.EqualTo(1));
        Assert.That(node.Core.LeaderHolds, Is.EqualTo(1), "a leader that forgets this entry is found out (E1)");
    }

    [Test]
    public void A_leader_that_lacks_a_committed_entry_ends_this_member_with_the_advice_to_keep_its_directory()
    {
        Append(term: 1, Second, NoOp(1, 1));
        Report(from: 1, term: 1, match: 1);
        Flush();
        Assert.That(
            () => Append(term: 2, counters: 0, NoOp(1, 2)),
            Throws.InstanceOf<LostWritesException>().With.Message.Contains("Keep this data directory")
        );
    }

    [Test]
    public void Reports_may_come_before_their_entries()
    {
        Report(from: 1, term: 1, match: 2);
        Report(from: 3, term: 1, match: 2);
        Append(term: 1, Second, NoOp(1, 1));
        Assert.That(Commit, Is.EqualTo(1));
    }

    /// <summary>A leader that names no counters serves reads by its commit index.</summary>
    [Test]
    public void Nothing_is_counted_or_reported_unless_the_leader_names_counters()
    {
        Append(term: 1, counters: 0, NoOp(1, 1));
        Flush();
        Report(from: 1, term: 1, match: 1);
        Assert.That(Commit, Is.Zero);
        Assert.That(Reports, Is.Empty);
    }

    [Test]
    public void What_one_leader_allowed_does_not_hold_under_the_next()
    {
        Append(term: 1, Second, NoOp(1, 1));
        Append(term: 2, counters: 0, NoOp(1, 2));
        Flush();
        Report(from: 1, term: 2, match: 1);
        Assert.That(Commit, Is.Zero);
    }

    [Test]
    public void Reports_of_a_former_term_do_not_count()
    {
        Report(from: 3, term: 1, match: 1);
        Append(term: 2, Second, NoOp(1, 2));
        Flush();
        Report(from: 3, term: 1, match: 1);
        Assert.That(Commit, Is.Zero);
    }

    [Test]
    public void Refusals_standbys_and_strangers_do_not_count()
    {
        Append(term: 1, Second, NoOp(1, 1));
        Flush();
        Take(new AppendRefused(new MemberId(3), node.Id, Term: 1) { PreviousIndex = 1 });
        Report(from: 4, term: 1, match: 1);
        Report(from: 9, term: 1, match: 1);
        Assert.That(Commit, Is.Zero);
    }

    [Test]
    public void An_entry_of_an_older_term_is_committed_only_by_one_of_this_term()
    {
        Append(term: 3, Second, NoOp(1, 1), NoOp(2, 3));
        Flush();
        Report(from: 3, term: 3, match: 1);
        Assert.That(Commit, Is.Zero);
        Report(from: 3, term: 3, match: 2);
        Assert.That(Commit, Is.EqualTo(2));
    }

    [Test]
    public void The_goal_of_two_datacenters_holds()
    {
        node = Open(Configurations.Of(3, 0, PlacementGoal.TwoDatacenters, "east", "west", "west"));
        Append(term: 1, Second, NoOp(1, 1));
        Flush();
        Report(from: 3, term: 1, match: 1);
        Assert.That(Commit, Is.Zero);
        Report(from: 1, term: 1, match: 1);
        Assert.That(Commit, Is.EqualTo(1));
    }

    [Test]
    public void A_joint_configuration_is_committed_by_the_leader_and_then_both_halves_count()
    {
        Configuration joint = Configurations.Parse(["1v", "3v", "4v"]) with
        {
            OutgoingVoters = [.. Configurations.Of(3).Voters],
        };
        Entry change = new(1, 1, EntryKind.Configuration, 0, ConfigurationCodec.Encode(joint));
        Append(term: 1, Second, change, NoOp(2, 1));
        Flush();
        Report(from: 1, term: 1, match: 2);
        Report(from: 4, term: 1, match: 1);
        Assert.That(Commit, Is.Zero);

        Take(new Heartbeat(new MemberId(1), node.Id, Term: 1) { Commit = 1 });
        Report(from: 1, term: 1, match: 2);
        Assert.That(Commit, Is.EqualTo(1), "only the old half holds the second entry");
        Report(from: 4, term: 1, match: 2);
        Assert.That(Commit, Is.EqualTo(2));
    }

    [Test]
    public void A_report_waits_for_the_flush_and_says_what_this_leader_has_verified()
    {
        Append(term: 1, counters: 0, NoOp(1, 1), NoOp(2, 1));
        Append(term: 2, Third, NoOp(1, 1));
        Assert.That(Reports, Is.Empty);
        Flush();
        Assert.That(Reports, Is.EqualTo([(2L, 1L)]));
    }

    private static CoreNode Open(Configuration configuration) =>
        new(
            new MemberId(2),
            configuration,
            n => new RaftCoreOptions
            {
                Self = n.Id,
                Incarnation = 1,
                Seed = 1,
            },
            now: 0
        );

    private static Entry NoOp(long index, long term) => new(index, term, EntryKind.NoOp, 0, ReadOnlyMemory<byte>.Empty);

    private void Append(long term, ulong counters, params Entry[] entries) =>
        Take(new AppendRequest(new MemberId(1), node.Id, term) { Entries = entries, CounterBits = counters });

    private void Report(ulong from, long term, long match) =>
        Take(new AppendAccepted(new MemberId(from), node.Id, term) { Match = match });

    private void Take(Message message) => node.Step(0, new MessageReceived(message), sent.Add);

    private void Flush() => node.Flush(0, node.Log.Written, sent.Add);
}
