using System.Diagnostics;
using Loom.Raft.Consensus.ReadLeases;

namespace Loom.Raft.Consensus;

/// <summary>
/// What the leader knows about one member: how much of the log it has, what to send it next, and how well it responds.
/// </summary>
/// <remarks>
/// <para>The leader sends to a member in one of three modes:</para>
/// <list type="bullet">
/// <item>It <i>probes</i> until an append is accepted. It sends one append at a time, to find the point where the two
/// logs agree.</item>
/// <item>It then <i>replicates</i>. Appends are pipelined, so <see cref="Next"/> runs ahead of the responses.</item>
/// <item>The member <i>needs a snapshot</i> if its next entry has left the leader's log. Only an acknowledgement at or
/// above the log's base ends that.</item>
/// </list>
/// <para>The invariant is: 0 ≤ <see cref="Match"/> &lt; <see cref="Next"/> (rule L9).</para>
/// </remarks>
internal sealed class Progress(MemberId id, int inflightMessages, long inflightBytes, long next, long now)
{
    /// <summary>
    /// How often a member must refuse entries that it had acknowledged before it counts as having lost them. Each
    /// refusal must be of a later round than the one before, because a single one may be a mistake of the network.
    /// </summary>
    private const int RefusalsUntilForgot = 3;

    /// <summary>
    /// The number of round trips after which the shortest one is trusted. Fewer say little about a link, because all of
    /// them may have met a busy moment.
    /// </summary>
    private const int RoundTripsUntilKnown = 8;

    private long roundTrips;
    private long minRoundTrip = long.MaxValue;
    private long newestRoundTrip;
    private int refusals;
    private long refusedRound;
    private long matchSeen;
    private long advancedAt = now;

    public MemberId Id { get; } = id;

    /// <summary>
    /// The index up to which the member's log is flushed and equal to the leader's, as the member itself has said in
    /// this term.
    /// </summary>
    public long Match { get; private set; }

    /// <summary>The index of the next entry to send to the member.</summary>
    public long Next { get; private set; } = next;

    public bool Replicating { get; private set; }

    public bool NeedsSnapshot { get; private set; }

    /// <summary>
    /// The index that the member was told its snapshot must reach at least, or 0 if it has not been told yet.
    /// </summary>
    public long SnapshotIndex { get; private set; }

    /// <summary>The time at which the member was last told that it needs a snapshot.</summary>
    public long SnapshotAskedAt { get; private set; }

    /// <summary>
    /// The time since which the leader has kept its log from <see cref="PinnedIndex"/> on for this member (rule S4).
    /// </summary>
    public long PinnedAt { get; private set; }

    /// <summary>
    /// True if the member has installed its snapshot, and still lacks entries that were committed during the download.
    /// </summary>
    public bool CatchesUp { get; set; }

    /// <summary>
    /// The index from which the leader keeps its log for this member, or 0 if it keeps nothing for it. That lasts until
    /// the member has caught up. Otherwise it would need the next snapshot at once, if much was written during the
    /// download.
    /// </summary>
    public long PinnedIndex
    {
        get
        {
            if (NeedsSnapshot)
            {
                return SnapshotIndex;
            }

            return CatchesUp ? Match : 0;
        }
    }

    /// <summary>
    /// True while the leader searches for where the member's log agrees with its own, and its one append for that is
    /// unanswered. The response to a heartbeat also ends the pause, because the append may have been lost.
    /// </summary>
    public bool ProbePaused { get; set; }

    public Inflights Inflights { get; } = new(inflightMessages, inflightBytes);

    public LeaseBackoff LeaseBackoff { get; } = new();

    public long LastHeard { get; private set; } = now;

    /// <summary>
    /// The time at which the failure detector first suspected the member in its present silence, or long.MaxValue if it
    /// is not suspected.
    /// </summary>
    public long SuspectedAt { get; set; } = long.MaxValue;

    /// <summary>
    /// What the member has reported in its newest response to a periodic heartbeat, or null before the first one of
    /// this term.
    /// </summary>
    public FailoverReport? Report { get; set; }

    /// <summary>
    /// True if the leader cannot count on this member, because it is silent, behind or stalled
    /// (<see cref="MissingMembers"/>).
    /// </summary>
    public bool IsMissing { get; set; }

    /// <summary>How long the member has lacked entries without flushing any of them, in ns.</summary>
    public long StalledFor { get; private set; }

    /// <summary>
    /// True if the member has reported that it cannot serve its data (<see cref="CoreInputs.LacksState"/>).
    /// </summary>
    public bool LacksState { get; set; }

    /// <summary>
    /// The members that this member has reported a connection with (<see cref="CoreInputs.Hears"/>). They are bits by
    /// position, so the value is 0 until the member has the leader's configuration.
    /// </summary>
    public ulong Hears { get; set; }

    /// <summary>The newest round of heartbeats that the member has responded to.</summary>
    public long AckedRound { get; private set; }

    /// <summary>The newest commit index that was sent to the member.</summary>
    public long CommitSent { get; set; }

    public long RoundTripNanoseconds { get; private set; }

    /// <summary>
    /// The smaller of the smoothed round trip and the newest one. A pause of the member raises the smoothed value for
    /// seconds, but this one recovers at once.
    /// </summary>
    public long CurrentRoundTripNanoseconds => Math.Min(RoundTripNanoseconds, newestRoundTrip);

    /// <summary>
    /// The shortest round trip in this term, which load does not raise. It is 0 until enough were measured.
    /// </summary>
    public long LeastRoundTripNanoseconds => roundTrips < RoundTripsUntilKnown ? 0 : minRoundTrip;

    /// <summary>
    /// The index of the last proposal that the member waits for, and whose commit it detects by counting the voters'
    /// flushes itself (rule E9).
    /// </summary>
    public long CountsUpTo { get; set; }

    /// <summary>
    /// How far the member's log was flushed and equal to the leader's (<see cref="Match"/>) at the previous heartbeat.
    /// If it has not moved since, although appends are in flight, one of them may have been lost.
    /// </summary>
    public long MatchAtHeartbeat { get; set; }

    /// <summary>
    /// True if the member keeps refusing entries that it had acknowledged in this term. It has then lost its disk, or
    /// the end of its log (rule E1).
    /// </summary>
    public bool Forgot => refusals >= RefusalsUntilForgot;

    public bool MaySend => !NeedsSnapshot && (Replicating ? !Inflights.IsFull : !ProbePaused);

    public void Heard(long time)
    {
        LastHeard = time;
        SuspectedAt = long.MaxValue;
    }

    /// <summary>
    /// Starts to send entries without first searching for where the two logs agree, because the member's vote has shown
    /// that its log equals the leader's and ends at this index.
    /// </summary>
    public void ReplicateAfter(long index)
    {
        Next = index + 1;
        Replicating = true;
    }

    /// <summary>
    /// Notes that the member has responded to a round, and returns whether that round is newer than all before.
    /// </summary>
    public bool AckRound(long round)
    {
        if (round <= AckedRound)
        {
            return false;
        }

        AckedRound = round;
        return true;
    }

    /// <summary>
    /// Updates how long the member has lacked entries without flushing any (<see cref="StalledFor"/>). Call it after
    /// every step of the leader, whose log ends at <paramref name="lastIndex"/>.
    /// </summary>
    public void ObserveMatch(long match, long lastIndex, long time)
    {
        if (match > matchSeen || match >= lastIndex)
        {
            advancedAt = time;
        }

        matchSeen = match;
        StalledFor = time - advancedAt;
    }

    public void ObserveRoundTrip(long nanoseconds)
    {
        roundTrips++;
        newestRoundTrip = nanoseconds;
        minRoundTrip = Math.Min(minRoundTrip, nanoseconds);
        RoundTripNanoseconds =
            RoundTripNanoseconds == 0 ? nanoseconds : RoundTripNanoseconds + ((nanoseconds - RoundTripNanoseconds) / 8);
    }

    /// <summary>Notes an append that was sent to the member, with its last index and the size of its entries.</summary>
    public void Sent(long lastIndex, long bytes)
    {
        if (Replicating)
        {
            Next = lastIndex + 1;
            AssertOrder();
            Inflights.Add(lastIndex, bytes);
        }
        else
        {
            ProbePaused = true;
        }
    }

    /// <summary>Stops sending entries to the member, because those that it needs have left the leader's log.</summary>
    public void NeedSnapshot()
    {
        if (!NeedsSnapshot)
        {
            NeedsSnapshot = true;
            Replicating = false;
            Inflights.Clear();
            SnapshotIndex = 0;
            SnapshotAskedAt = long.MinValue;
        }
    }

    /// <summary>
    /// Notes that the member is being told to get a snapshot. The index that it must reach stays the same, and the
    /// leader keeps its log from there, unless the log has been cut beyond that index all the same.
    /// </summary>
    public void AskSnapshot(long baseIndex, long now)
    {
        if (SnapshotIndex == 0 || SnapshotIndex < baseIndex)
        {
            SnapshotIndex = baseIndex;
            PinnedAt = now;
        }

        SnapshotAskedAt = now;
    }

    /// <summary>
    /// Notes that the member has accepted an append, and starts to replicate if the leader was still searching for
    /// where the two logs agree.
    /// </summary>
    /// <param name="match">The index up to which the member's log is flushed and equal to the leader's.</param>
    /// <param name="baseIndex">The base of the leader's log, up to which no entries can be sent.</param>
    /// <param name="round">The round in which the append was sent. Refusals from earlier rounds no longer
    /// count.</param>
    /// <returns>True if <see cref="Match"/> has risen.</returns>
    public bool Accepted(long match, long baseIndex, long round)
    {
        bool hasRisen = match > Match;
        if (hasRisen)
        {
            Match = match;
        }

        refusals = 0;
        refusedRound = Math.Max(refusedRound, round);
        Inflights.FreeTo(match);
        if (!Replicating && match >= baseIndex)
        {
            if (NeedsSnapshot)
            {
                CatchesUp = true;
                PinnedAt = LastHeard;
            }

            NeedsSnapshot = false;
            Replicating = true;
            ProbePaused = false;
            Inflights.Clear();
            Next = Match + 1;
        }
        else if (Next <= Match)
        {
            Next = Match + 1;
        }

        AssertOrder();
        return hasRisen;
    }

    /// <summary>Notes that the member has refused an append, and goes back to probing at an earlier index.</summary>
    /// <param name="previous">The index before the first entry of the refused append.</param>
    /// <param name="retry">The highest index at which the two logs may still agree.</param>
    /// <param name="round">The round in which the append was sent.</param>
    /// <returns>True if the leader should send the next probe now. It is false if the refusal is outdated, or the same
    /// probe would only be refused again.</returns>
    public bool Refused(long previous, long retry, long round)
    {
        bool old = NeedsSnapshot || (Replicating ? previous <= Match : previous != Next - 1);
        if (old)
        {
            return false;
        }

        long probe = Math.Max(Match + 1, Math.Min(previous, retry + 1));
        bool again = !Replicating && probe == Next;
        Probe(probe);
        if (again)
        {
            // The member refuses what it had acknowledged, so it has lost its disk (rule E1). Wait for the next
            // heartbeat. An immediate retry would go back and forth without end, and each duplicate would multiply it.
            ProbePaused = true;
            if (round > refusedRound)
            {
                refusals++;
                refusedRound = round;
            }

            return false;
        }

        return true;
    }

    /// <summary>
    /// Goes back to probing after a lost connection, because the appends in flight are gone. A member that needs a
    /// snapshot still needs it, and may resume its download.
    /// </summary>
    public void ProbeAgain()
    {
        if (!NeedsSnapshot)
        {
            Probe(Match + 1);
        }
    }

    private void Probe(long next)
    {
        Replicating = false;
        ProbePaused = false;
        Inflights.Clear();
        Next = next;
        AssertOrder();
    }

    private void AssertOrder() => Debug.Assert(Match >= 0 && Match < Next, "0 ≤ match < next (L9)");
}
