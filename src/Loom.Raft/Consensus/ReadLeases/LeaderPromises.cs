using Loom.Raft.Model;
using Loom.Raft.Quorums;

namespace Loom.Raft.Consensus.ReadLeases;

/// <summary>
/// Collects the voters' promises to elect no other leader for a while, and knows until when a quorum is bound by them.
/// A read lease is safe only until then (rule G1).
/// </summary>
/// <remarks>
/// Heartbeats ask for the promises, and their responses give them. The leader asks only while a member wants a read
/// lease, because a promise delays the next election.
/// </remarks>
internal sealed class LeaderPromises(CoreState state, LeaderLog log, ConfirmationRounds rounds)
{
    private const long Never = long.MinValue;

    /// <summary>
    /// The configuration whose member positions index <see cref="ends"/>. It is null if no voter was asked for a
    /// promise to elect no other leader under the current configuration.
    /// </summary>
    private CommitQuorum? quorum;

    /// <summary>
    /// For each member, the time by this leader's clock until which a read lease may rest on its promise to elect no
    /// other leader.
    /// </summary>
    private long[] ends = [];

    /// <summary>
    /// The first round of heartbeats that asked for promises to elect no other leader in this term and configuration.
    /// Responses to earlier rounds do not count.
    /// </summary>
    private long firstRound;

    private long askUntil = Never;
    private long needed = long.MaxValue;

    /// <summary>
    /// The time by this leader's clock before which no other leader can be elected. It has a margin, so a holder may
    /// measure the time until then on any clock that is within its rated error.
    /// </summary>
    public long Until { get; private set; } = Never;

    /// <summary>
    /// How long the next heartbeats ask the voters to promise to elect no other leader, in ns. It never exceeds the
    /// bound in the configuration, because a member that restarts knows only that bound.
    /// </summary>
    public long Duration => Math.Min(needed, state.ReadLeaseDuration);

    /// <summary>True if a member has asked for a read lease within the last lease duration.</summary>
    public bool AreWanted => state.Now < askUntil;

    /// <summary>
    /// Discards the voters' promises to elect no other leader, because the term or the configuration has changed.
    /// </summary>
    public void Forget()
    {
        quorum = null;
        Until = Never;
    }

    /// <summary>Notes that a member wants a read lease, so that the next heartbeats ask for promises.</summary>
    public void Want() => askUntil = state.Now + state.ReadLeaseDuration;

    /// <summary>
    /// Chooses from the members' links how long the voters are asked to promise to elect no other leader. Call it at
    /// each heartbeat.
    /// </summary>
    /// <remarks>
    /// A promise delays a failover, so it is just long enough for leases to follow each other without a gap (rule G1).
    /// A lease must outlast the wait for a late heartbeat, and it also loses two round trips, or one heartbeat, on its
    /// way.
    /// </remarks>
    public void Measure(ReadOnlySpan<Progress> members, LeaderLeases leases)
    {
        long interval = state.Options.HeartbeatNanoseconds;
        long maxWait = 2 * interval;
        for (int i = 0; i < members.Length; i++)
        {
            Progress member = members[i];
            bool matters = state.Quorum.IsVoter(i) || leases.Find(member.Id) is not null;
            if (matters && member.Id != state.Self && !member.IsMissing)
            {
                long timeout = Math.Min(member.Report?.SuspicionTimeout ?? long.MaxValue, state.ReadLeaseDuration);
                maxWait = Math.Max(maxWait, timeout + Math.Max(interval, 2 * member.CurrentRoundTripNanoseconds));
            }
        }

        long floor = ClusterSettings.ReadLeaseFloorOf(state.Quorum.Configuration).Ticks * 100;
        needed = Math.Max(floor, LeaseMargin.Lengthen(maxWait));
    }

    /// <summary>
    /// Lets the leader itself promise to elect no other leader, at the start of a round of heartbeats, if members want
    /// read leases.
    /// </summary>
    public void OnRound()
    {
        if (!AreWanted || state.ReadLeaseDuration == 0 || state.Configurations.Index > state.Commit)
        {
            return;
        }

        if (quorum is null)
        {
            quorum = state.Quorum;
            firstRound = rounds.Sent;
            ends = new long[quorum.Count];
            Array.Fill(ends, Never);
        }

        if (Asks(state.Log.Log.DurableIndex))
        {
            state.Promise(Duration);
            Note(state.Self, state.Now, Duration);
        }
    }

    /// <summary>
    /// Returns whether the current round of heartbeats asks a member that has flushed the log up to
    /// <paramref name="match"/> to promise to elect no other leader.
    /// </summary>
    /// <remarks>
    /// The member must have the configuration on its disk. From that it knows the duration, and knows after a restart
    /// that it may have promised. It must also have an entry of this term, so that its log no longer ends with another
    /// leader's configuration.
    /// </remarks>
    public bool Asks(long match) =>
        quorum is not null && AreWanted && match >= Math.Max(state.Configurations.Index, log.FirstOfTerm);

    /// <summary>
    /// Records a member's promise to elect no other leader, from its response to a heartbeat. The promise is counted
    /// from the time at which the heartbeat was sent, because it surely started after that.
    /// </summary>
    public void OnPromise(HeartbeatResponse response)
    {
        MemberId from = response.From;
        long round = response.Round;
        long age = rounds.Age(round, state.Now);
        // A member whose clock is in doubt does not count, because a fast clock would end its promise early (rule G8).
        if (quorum is not null && round >= firstRound && age >= 0 && !state.Inputs.DoubtedClocks.Contains(from))
        {
            Note(from, state.Now - age, response.PromiseDuration);
        }
    }

    private void Note(MemberId member, long sentAt, long duration)
    {
        if (quorum!.PositionOf(member) is int position and >= 0)
        {
            ends[position] = Math.Max(ends[position], sentAt + LeaseMargin.Shorten(duration));
            Until = quorum.Reached(ends);
        }
    }
}
