using System.Runtime.InteropServices;
using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Makes a linearizable read wait until this replica has applied every write that was acknowledged, by any member,
/// before the read started (rule R1).
/// </summary>
/// <remarks>
/// <para>Any replica may be behind without knowing it, even one that takes itself for the leader. So a read waits for
/// two things, and then its caller reads the local state:</para>
/// <list type="number">
/// <item>It waits for a <i>read index</i> from the leader, which covers all that was committed when the request arrived
/// there. The leader names it only after a quorum has confirmed that it still leads (<c>LeaderReads</c>).</item>
/// <item>It waits until this replica has applied the log up to that index.</item>
/// </list>
/// <para>One request for a read index is called a <i>round</i> here. All waiting reads share it, and near the leader
/// only one round is awaited at a time. For example, read A starts round 5, and the leader notes index 900. Then a write at index 901 is
/// acknowledged, and read B arrives while round 5 is still unanswered. A completes once 900 is applied here. But B must
/// see 901, so it may not use that answer, and waits for round 6.</para>
/// <para>Far from the leader, that would make B wait for up to two round trips. So there, rounds overlap.</para>
/// <para>Invariants:</para>
/// <list type="bullet">
/// <item>A response serves only the reads that arrived before its round was sent.</item>
/// <item>A round that is refused or gets no response is retried under a new id, until each read's own deadline. A late
/// response to the earlier round still serves the reads that were in it.</item>
/// <item>A read that got its index from a read lease needs no round, and waits only for the applier (rule G4).</item>
/// <item>Beyond <see cref="ReplicaOptions.MaxWaitingReads"/>, a read is refused as <c>Overloaded</c>.</item>
/// </list>
/// </remarks>
internal sealed class ReadBarrier(ReplicaOptions options, List<ReadCompletion> completions)
{
    /// <summary>The round trip from which rounds overlap, in ns. Below it, fewer rounds are worth a short wait.</summary>
    private const long FarRoundTrip = 10_000_000;

    private const long MinRoundSpacing = 2_000_000;

    /// <summary>The max number of unanswered rounds that overlap, so that a silent leader is not flooded.</summary>
    private const int MaxOverlappingRounds = 16;

    /// <summary>The reads that have their read index and wait for the applier, grouped by that index.</summary>
    private readonly Queue<(long Index, List<ReadRequest> Requests)> applying = new();

    /// <summary>
    /// The reads that wait for the next request for a read index to be sent. Such a request is called a round, and
    /// serves all of them together.
    /// </summary>
    private readonly List<ReadRequest> gathering = [];

    /// <summary>The reads that got their index from a read lease, and wait for the applier.</summary>
    private readonly List<ReadRequest> leased = [];

    /// <summary>
    /// The reads for which a read index was requested and has not come yet, in the order of their first requests.
    /// </summary>
    private List<ReadRequest> asked = [];

    /// <summary>
    /// An empty list that is kept for reuse, so that the reads of a request for a read index need not grow a new one.
    /// </summary>
    private List<ReadRequest> spare = [];

    /// <summary>The id of the newest request for a read index that was sent.</summary>
    private ulong newestRound;

    /// <summary>The id of the newest request that has got a read index.</summary>
    private ulong answeredRound;

    /// <summary>How long a round takes with the present leader, in ns. It rises slowly, so one stall does not count.</summary>
    private long roundTrip;

    /// <summary>True while the response to the newest request for a read index is awaited.</summary>
    private bool outstanding;

    /// <summary>
    /// The earliest time for the next request for a read index. It lies in the future during the backoff after a
    /// refusal.
    /// </summary>
    private long askAt;

    /// <summary>The time at which the newest request for a read index was sent.</summary>
    private long askedAt;

    /// <summary>The number of reads that are not completed yet.</summary>
    private int waiting;

    /// <summary>The backoff after a refused request for a read index, in ns.</summary>
    private long RetryAfter => options.HeartbeatInterval / 2;

    /// <summary>How long a request for a read index may go without a response before it is retried, in ns.</summary>
    private long ResendAfter => options.ElectionTimeout / 2;

    private bool MayOverlap =>
        options.OverlapsReadRounds && roundTrip >= FarRoundTrip && newestRound - answeredRound < MaxOverlappingRounds;

    private bool NeedsRound => gathering.Count > 0 || asked.Count > 0;

    /// <summary>The time at which <see cref="Sweep"/> must be called at the latest, in ns.</summary>
    public long SweepAt { get; private set; } = long.MaxValue;

    /// <summary>
    /// True while a read that arrives now must wait until an earlier request for a read index is answered.
    /// </summary>
    public bool IsAsking => outstanding && !MayOverlap;

    /// <summary>
    /// Lets a linearizable read wait until this replica is up to date enough for it, or refuses it at once. Either way,
    /// it will get one completion.
    /// </summary>
    /// <param name="now">The current time, in ns.</param>
    /// <param name="request">The read.</param>
    /// <param name="gate">The reason why this replica takes no reads now, or 0 if it takes them.</param>
    /// <param name="term">The current term. An index from a read lease counts only if the lease is of this
    /// term.</param>
    public void Submit(long now, ReadRequest request, RaftErrorCode gate, long term)
    {
        RaftErrorCode refusal = gate != 0 ? gate : RefusalOf(now, request);
        if (refusal != 0)
        {
            request.Done = true;
            completions.Add(new ReadCompletion(request, refusal, 0));
            return;
        }

        waiting++;
        if (request.Leased.Term == term && term > 0)
        {
            leased.Add(request);
        }
        else
        {
            gathering.Add(request);
        }

        SweepAt = Math.Min(SweepAt, request.Deadline);
    }

    /// <summary>Returns the error for a read that is too late or finds too many others waiting, or else 0.</summary>
    private RaftErrorCode RefusalOf(long now, ReadRequest request)
    {
        if (request.Deadline <= now)
        {
            return RaftErrorCode.DeadlineExceeded;
        }

        return waiting >= options.MaxWaitingReads ? RaftErrorCode.Overloaded : 0;
    }

    /// <summary>Fails a read whose caller has stopped waiting.</summary>
    public void Abandon(ReadRequest request) => Complete(request, RaftErrorCode.DeadlineExceeded, 0);

    /// <summary>
    /// Starts one request for a read index (a round) for all reads that lack one, if it is needed and may be sent now.
    /// </summary>
    /// <returns>The id under which the caller must ask the core for a read index, or 0 if there is nothing to
    /// ask.</returns>
    public ulong NextRound(long now)
    {
        if (IsAsking || !NeedsRound || now < askAt || (outstanding && gathering.Count == 0))
        {
            return 0;
        }

        long overlapsAt = askedAt + Math.Max(MinRoundSpacing, roundTrip / MaxOverlappingRounds);
        if (outstanding && now < overlapsAt)
        {
            SweepAt = Math.Min(SweepAt, overlapsAt);
            return 0;
        }

        newestRound++;
        foreach (ReadRequest request in gathering)
        {
            request.Round = newestRound;
        }

        asked.AddRange(gathering);
        gathering.Clear();
        outstanding = true;
        askedAt = now;
        SweepAt = Math.Min(SweepAt, now + ResendAfter);
        return newestRound;
    }

    /// <summary>
    /// Takes the core's response to a request for a read index. The reads that arrived before that request was sent get
    /// its index, and complete once <paramref name="applied"/> reaches it. After a refusal, the request is retried with
    /// a backoff.
    /// </summary>
    public void OnResponse(long now, in ReadResponse response, long applied)
    {
        bool isNewest = response.RequestId == newestRound;
        bool isRefused = response.Index < 0;
        if (isRefused)
        {
            if (isNewest && outstanding)
            {
                AskAgain(now + RetryAfter);
            }

            return;
        }

        answeredRound = Math.Clamp(response.RequestId, answeredRound, newestRound);
        if (isNewest)
        {
            roundTrip = Math.Min(now - askedAt, (2 * roundTrip) + MinRoundSpacing);
            outstanding = false;
        }

        int served = ServedBy(response.RequestId);
        if (served == 0)
        {
            return;
        }

        // The served reads keep their list, and the later ones move to the spare list.
        List<ReadRequest> round = asked;
        asked = spare;
        spare = [];
        asked.AddRange(CollectionsMarshal.AsSpan(round)[served..]);
        round.RemoveRange(served, round.Count - served);
        long index = response.Index;
        applying.Enqueue((index, round));
        OnApplied(applied);
    }

    /// <summary>
    /// Returns how many reads at the front of <see cref="asked"/> the response to the request for a read index with the
    /// id <paramref name="round"/> serves, because that request or an earlier one was their first.
    /// </summary>
    private int ServedBy(ulong round)
    {
        int served = asked.Count;
        while (served > 0 && asked[served - 1].Round > round)
        {
            served--;
        }

        return served;
    }

    /// <summary>Completes every read whose index is now applied.</summary>
    public void OnApplied(long applied)
    {
        ServeLeased(applied);

        // Look at all rounds. A later one may have a lower index, because a new leader may know less of the commit.
        for (int left = applying.Count; left > 0; left--)
        {
            (long Index, List<ReadRequest> Requests) round = applying.Dequeue();
            if (round.Index > applied)
            {
                applying.Enqueue(round);
                continue;
            }

            foreach (ReadRequest request in round.Requests)
            {
                Complete(request, 0, round.Index);
            }

            round.Requests.Clear();
            spare = round.Requests;
        }
    }

    /// <summary>Completes each read that got its index from a read lease, if that index is applied.</summary>
    public void ServeLeased(long applied)
    {
        int kept = 0;
        for (int i = 0; i < leased.Count; i++)
        {
            if (leased[i].Leased.Index <= applied)
            {
                Complete(leased[i], 0, leased[i].Leased.Index);
            }
            else
            {
                leased[kept++] = leased[i];
            }
        }

        leased.RemoveRange(kept, leased.Count - kept);
    }

    /// <summary>
    /// Puts the reads that have no read index yet into a new request for one, to be sent to the new leader at once. The
    /// reads that got their index from a read lease join them, because the new leader's log may never reach the index
    /// that the lease has named.
    /// </summary>
    public void OnLeaderChanged(long now)
    {
        askAt = now;
        roundTrip = 0;
        gathering.InsertRange(0, asked);
        asked.Clear();
        gathering.AddRange(leased);
        leased.Clear();
        if (outstanding)
        {
            AskAgain(now);
        }
    }

    /// <summary>
    /// Stops waiting for the response to the newest request for a read index, and allows the next request from this
    /// time on.
    /// </summary>
    private void AskAgain(long at)
    {
        outstanding = false;
        askAt = at;
        SweepAt = Math.Min(SweepAt, at);
    }

    /// <summary>
    /// Fails the reads whose deadline has passed with the error <paramref name="expired"/>, and retries a request for a
    /// read index whose response is overdue.
    /// </summary>
    public void Sweep(long now, RaftErrorCode expired)
    {
        SweepAt = long.MaxValue;
        if (outstanding && now - askedAt >= ResendAfter)
        {
            AskAgain(now);
        }

        if (outstanding)
        {
            SweepAt = askedAt + ResendAfter;
        }
        else if (NeedsRound && askAt > now)
        {
            SweepAt = askAt;
        }

        SweepList(gathering, now, expired);
        SweepList(asked, now, expired);
        SweepList(leased, now, expired);
        foreach ((long Index, List<ReadRequest> Requests) round in applying)
        {
            SweepList(round.Requests, now, expired);
        }
    }

    private void SweepList(List<ReadRequest> requests, long now, RaftErrorCode expired)
    {
        int kept = 0;
        for (int i = 0; i < requests.Count; i++)
        {
            ReadRequest request = requests[i];
            if (request.Deadline <= now)
            {
                Complete(request, expired, 0);
            }

            if (!request.Done)
            {
                SweepAt = Math.Min(SweepAt, request.Deadline);
                requests[kept++] = request;
            }
        }

        requests.RemoveRange(kept, requests.Count - kept);
    }

    /// <summary>
    /// Fails every waiting read, because the replica has failed or closes, or its state was found to be wrong.
    /// </summary>
    public void FailAll(RaftErrorCode code)
    {
        outstanding = false;
        foreach (List<ReadRequest> list in (List<ReadRequest>[])[gathering, asked, leased])
        {
            list.ForEach(request => Complete(request, code, 0));
            list.Clear();
        }

        while (applying.TryDequeue(out (long Index, List<ReadRequest> Requests) round))
        {
            round.Requests.ForEach(request => Complete(request, code, 0));
        }
    }

    /// <summary>Gives a read its result, unless it already has one.</summary>
    private void Complete(ReadRequest request, RaftErrorCode error, long index)
    {
        if (!request.Done)
        {
            request.Done = true;
            waiting--;
            completions.Add(new ReadCompletion(request, error, index));
        }
    }
}
