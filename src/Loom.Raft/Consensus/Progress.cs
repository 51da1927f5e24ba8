using System.Diagnostics;
using Loom.Raft.Consensus.ReadLeases;

namespace Loom.Raft.Consensus;

/// <summary>
/// What a leader knows of one member. Invariant: 0 &lt;= Match &lt; Next (L9).
/// It <i>probes</i> (one append at a time, to find where the logs agree) until an append is accepted, then
/// <i>replicates</i> (pipelined, Next runs ahead of the responses).
/// When the entry that it needs has left this log it <i>needs a snapshot</i>, and nothing but a response from at or
/// above the log's base ends that.
/// </summary>
internal sealed class Progress(MemberId id, int inflightMessages, long inflightBytes, long next, long now)
{
    /// <summary>
    /// Refusals of what was accepted in an earlier confirmation round, each of a later round: a single one may be a
    /// mistake of the network.
    /// </summary>
    private const int RefusalsUntilForgot = 3;

    /// <summary>Fewer round trips say little about a link: all of them may have met a busy moment.</summary>
    private const int RoundTripsUntilKnown = 8;

    private long roundTrips;
    private long leastRoundTrip = long.MaxValue;
    private long newestRoundTrip;
    private int refusals;
    private long refusedRound;
    private long matchSeen;
    private long advancedAt = now;

    public MemberId Id { get; } = id;

    /// <summary>Flushed there, and equal to this log: what the member itself said in this term.</summary>
    public long Match { get; private set; }

    public long Next { get; private set; } = next;

    public bool Replicating { get; private set; }

    public bool NeedsSnapshot { get; private set; }

    /// <summary>The least index of a snapshot that helps it, as it was told; 0 before it was.</summary>
    public long SnapshotIndex { get; private set; }

    /// <summary>When it was last told so.</summary>
    public long SnapshotAskedAt { get; private set; }

    /// <summary>Since when this log is kept from <see cref="PinnedIndex"/> on (S4).</summary>
    public long PinnedAt { get; private set; }

    /// <summary>It has its snapshot, and still lacks entries that were committed during the transfer.</summary>
    public bool CatchesUp { get; set; }

    /// <summary>
    /// This log is kept from here on; 0: it is not. That lasts beyond the snapshot. Else a member would need the next one
    /// at once, if much was written during the transfer.
    /// </summary>
    public long PinnedIndex =>
        NeedsSnapshot ? SnapshotIndex
        : CatchesUp ? Match
        : 0;

    /// <summary>
    /// Probing: the one append is out. A heartbeat's response ends the pause, for the append may be lost.
    /// </summary>
    public bool ProbePaused { get; set; }

    public Inflights Inflights { get; } = new(inflightMessages, inflightBytes);

    public LeaseBackoff LeaseBackoff { get; } = new();

    public long LastHeard { get; private set; } = now;

    /// <summary>When the failure detector first suspected it in its present silence; long.MaxValue: it has not.</summary>
    public long SuspectedAt { get; set; } = long.MaxValue;

    /// <summary>Its newest response to a periodic heartbeat; null before the first of this term.</summary>
    public FailoverReport? Report { get; set; }

    /// <summary>The leader cannot count on it (<see cref="MissingMembers"/>).</summary>
    public bool IsMissing { get; set; }

    /// <summary>For so long it has lacked entries and flushed none of them, ns.</summary>
    public long StalledFor { get; private set; }

    /// <summary>Its data cannot be served, by its own word (<see cref="CoreInputs.LacksState"/>).</summary>
    public bool LacksState { get; set; }

    /// <summary>
    /// The members that it hears, by its own word (<see cref="CoreInputs.Hears"/>). They are bits by position, so this is 0
    /// until it has spoken with the leader's configuration.
    /// </summary>
    public ulong Hears { get; set; }

    /// <summary>Newest confirmation round that it responded to.</summary>
    public long AckedRound { get; private set; }

    /// <summary>Newest commit index sent to it.</summary>
    public long CommitSent { get; set; }

    public long RoundTripNanoseconds { get; private set; }

    /// <summary>A pause of the member stays in the smoothed round trip for seconds. This one forgets it at once.</summary>
    public long CurrentRoundTripNanoseconds => Math.Min(RoundTripNanoseconds, newestRoundTrip);

    /// <summary>The shortest round trip in this term: load does not raise it. 0 while unknown.</summary>
    public long LeastRoundTripNanoseconds => roundTrips < RoundTripsUntilKnown ? 0 : leastRoundTrip;

    /// <summary>It waits for proposals up to this index, and counts their commitment itself (E9).</summary>
    public long CountsUpTo { get; set; }

    /// <summary>
    /// Match at the previous heartbeat: a window that did not move between two heartbeats may have lost an append.
    /// </summary>
    public long MatchAtHeartbeat { get; set; }

    /// <summary>
    /// It goes on refusing what it had acknowledged in this term: it lost its disk, or the end of its log (E1).
    /// </summary>
    public bool Forgot => refusals >= RefusalsUntilForgot;

    public bool MaySend => !NeedsSnapshot && (Replicating ? !Inflights.IsFull : !ProbePaused);

    public void Heard(long time) => (LastHeard, SuspectedAt) = (time, long.MaxValue);

    /// <summary>Its vote has said that its log ends here, as a prefix of this one. So there is nothing to probe.</summary>
    public void ReplicateAfter(long index) => (Next, Replicating) = (index + 1, true);

    /// <summary>True if the response raises what is known.</summary>
    public bool AckRound(long round)
    {
        if (round <= AckedRound)
        {
            return false;
        }

        AckedRound = round;
        return true;
    }

    /// <summary>After every step of the leader, whose log ends at <paramref name="lastIndex"/>.</summary>
    public void ObserveMatch(long match, long lastIndex, long time)
    {
        advancedAt = match > matchSeen || match >= lastIndex ? time : advancedAt;
        (matchSeen, StalledFor) = (match, time - advancedAt);
    }

    public void ObserveRoundTrip(long nanoseconds)
    {
        roundTrips++;
        newestRoundTrip = nanoseconds;
        leastRoundTrip = Math.Min(leastRoundTrip, nanoseconds);
        RoundTripNanoseconds =
            RoundTripNanoseconds == 0 ? nanoseconds : RoundTripNanoseconds + ((nanoseconds - RoundTripNanoseconds) / 8);
    }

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

    /// <summary>The entry before the next one to send has left this log.</summary>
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
    /// It is alive, and told to get a snapshot. The index stays, and this log with it, until the log moved on all the
    /// same.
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

    /// <summary>The member holds everything up to here. True if that is news.</summary>
    /// <param name="match">Flushed there and equal to this log.</param>
    /// <param name="baseIndex">Where this log begins: below it nothing can be sent.</param>
    /// <param name="round">Confirmation round in which the append was sent: refusals of earlier ones say nothing any
    /// more.</param>
    public bool Accepted(long match, long baseIndex, long round)
    {
        bool news = match > Match;
        if (news)
        {
            Match = match;
        }

        (refusals, refusedRound) = (0, Math.Max(refusedRound, round));
        Inflights.FreeTo(match);
        if (!Replicating && match >= baseIndex)
        {
            if (NeedsSnapshot)
            {
                (CatchesUp, PinnedAt) = (true, LastHeard);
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
        return news;
    }

    /// <summary>
    /// The member refused the append after <paramref name="previous"/>. False: an old response, overtaken by what is
    /// known since.
    /// </summary>
    /// <param name="previous">Index before the refused append.</param>
    /// <param name="retry">Where the logs may agree.</param>
    /// <param name="round">Confirmation round in which the append was sent.</param>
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
            // The member refuses what it had acknowledged: it lost its disk (E1). The same append at once would go back
            // and forth without end, and every duplicate would multiply it; the next heartbeat's response is soon enough.
            ProbePaused = true;
            refusals += round > refusedRound ? 1 : 0;
            refusedRound = Math.Max(refusedRound, round);
            return false;
        }

        return true;
    }

    /// <summary>
    /// Its connection was lost: what was in flight is gone. A snapshot may be resumed: that need
    /// stays.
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
