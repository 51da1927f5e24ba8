using Loom.Raft.Model;
using Loom.Raft.Quorums;

namespace Loom.Raft.Consensus.ReadLeases;

/// <summary>
/// G1 on the leader: asks the voters for their promise to elect no other leader, and knows until when a CommitQuorum has
/// promised. It asks only while a member wants a read lease, because a promise delays the next election.
/// </summary>
internal sealed class LeaderPromises(CoreState state, LeaderLog log, ConfirmationRounds rounds)
{
    private const long Never = long.MinValue;

    /// <summary>The configuration to whose positions <see cref="ends"/> belongs.</summary>
    private CommitQuorum? quorum;

    /// <summary>For each member: the time of this leader's clock until which a lease may rest on its promise.</summary>
    private long[] ends = [];

    private long firstRound;
    private long askUntil = Never;
    private long needed = long.MaxValue;

    /// <summary>No other leader is elected while any rated clock measures the time from now until this one.</summary>
    public long Until { get; private set; } = Never;

    /// <summary>How long the next promises last, ns. A member that restarts knows only the configuration's bound.</summary>
    public long Duration => Math.Min(needed, state.ReadLeaseDuration);

    /// <summary>A member has asked for a read lease lately.</summary>
    public bool AreWanted => state.Now < askUntil;

    /// <summary>A new term, or another configuration: the promises so far no longer count.</summary>
    public void Forget()
    {
        quorum = null;
        Until = Never;
    }

    public void Want() => askUntil = state.Now + state.ReadLeaseDuration;

    /// <summary>
    /// At each heartbeat. A promise delays a failover, so it is as short as lets the leases run without a gap (G1). A lease
    /// must outlast the wait for a late heartbeat. It also loses two round trips, or one heartbeat, on its way.
    /// </summary>
    public void Measure(ReadOnlySpan<Progress> members, LeaderLeases leases)
    {
        long interval = state.Options.HeartbeatNanoseconds;
        long longest = 2 * interval;
        for (int i = 0; i < members.Length; i++)
        {
            Progress member = members[i];
            bool matters = state.Quorum.IsVoter(i) || leases.Find(member.Id) is not null;
            if (matters && member.Id != state.Self && !member.IsMissing)
            {
                long timeout = Math.Min(member.Report?.SuspicionTimeout ?? long.MaxValue, state.ReadLeaseDuration);
                longest = Math.Max(longest, timeout + Math.Max(interval, 2 * member.CurrentRoundTripNanoseconds));
            }
        }

        long floor = ClusterSettings.ReadLeaseFloorOf(state.Quorum.Configuration).Ticks * 100;
        needed = Math.Max(floor, LeaseMargin.Lengthen(longest));
    }

    /// <summary>A round begins. The leader promises too.</summary>
    public void OnRound()
    {
        if (!AreWanted || state.ReadLeaseDuration == 0 || state.Configurations.Index > state.Commit)
        {
            return;
        }

        if (quorum is null)
        {
            (quorum, firstRound) = (state.Quorum, rounds.Sent);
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
    /// Whether the round asks a member with this match. The member must have the configuration on its disk. By that it
    /// knows the duration, and knows after a restart that it may have promised. With an entry of this term, its log no
    /// longer ends with another leader's configuration.
    /// </summary>
    public bool Asks(long match) =>
        quorum is not null && AreWanted && match >= Math.Max(state.Configurations.Index, log.FirstOfTerm);

    /// <summary>A member has promised in its response to a round. Its promise began after the round was sent.</summary>
    public void OnPromise(HeartbeatResponse response)
    {
        (MemberId from, long round) = (response.From, response.Round);
        long age = rounds.Age(round, state.Now);
        // A fast clock ends its promise early (G8).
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
