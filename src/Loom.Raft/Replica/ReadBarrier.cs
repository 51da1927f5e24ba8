using System.Runtime.InteropServices;
using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Linearizable reads on every replica (R1): all that wait share one ReadIndex round; one round is out at a time. A
/// request that arrives after the round was asked joins the next one, because the read index of the running one may be
/// older than a write that this request must see. Then it waits for apply.
/// Refused or silent rounds are asked again, under a new context, until each request's own deadline. That does not void
/// the earlier round: its late response serves the requests that were in it.
/// A request whose index a read lease has named needs no round, and waits for apply alone (G4).
/// Bound: <see cref="ReplicaOptions.MaxWaitingReads"/> → Overloaded.
/// </summary>
internal sealed class ReadBarrier(ReplicaOptions options, List<ReadCompletion> completions)
{
    private readonly Queue<(long Index, List<ReadRequest> Requests)> applying = new();
    private readonly List<ReadRequest> gathering = [];
    private readonly List<ReadRequest> leased = [];

    /// <summary>Requests that wait for a read index, in the order of their first rounds.</summary>
    private List<ReadRequest> asked = [];
    private List<ReadRequest> spare = [];
    private ulong context;
    private bool outstanding;
    private long askAt;
    private long askedAt;
    private int waiting;

    private long RetryAfter => options.HeartbeatInterval / 2;

    private long SilenceAfter => options.ElectionTimeout / 2;

    private bool NeedsRound => gathering.Count > 0 || asked.Count > 0;

    /// <summary>When <see cref="Sweep"/> is due.</summary>
    public long SweepAt { get; private set; } = long.MaxValue;

    /// <summary>A round is out. Requests that come now wait for its response.</summary>
    public bool IsAsking => outstanding;

    public void Submit(long now, ReadRequest request, RaftErrorCode gate, long term)
    {
        RaftErrorCode refusal =
            gate != 0 ? gate
            : request.Deadline <= now ? RaftErrorCode.DeadlineExceeded
            : waiting >= options.MaxWaitingReads ? RaftErrorCode.Overloaded
            : 0;
        if (refusal != 0)
        {
            request.Done = true;
            completions.Add(new ReadCompletion(request, refusal, 0));
            return;
        }

        waiting++;
        (request.Leased.Term == term && term > 0 ? leased : gathering).Add(request);
        SweepAt = Math.Min(SweepAt, request.Deadline);
    }

    public void Abandon(ReadRequest request) => Complete(request, RaftErrorCode.DeadlineExceeded, 0);

    /// <summary>The context of a round to ask now, or 0. Everything gathered so far is in it.</summary>
    public ulong NextRound(long now)
    {
        if (outstanding || !NeedsRound || now < askAt)
        {
            return 0;
        }

        context++;
        foreach (ReadRequest request in gathering)
        {
            request.Round = context;
        }

        asked.AddRange(gathering);
        gathering.Clear();
        outstanding = true;
        askedAt = now;
        SweepAt = Math.Min(SweepAt, now + SilenceAfter);
        return context;
    }

    /// <summary>A response of the core. It serves no request that came after its round was asked.</summary>
    public void OnResponse(long now, in ReadResponse response, long applied)
    {
        bool isNewest = response.RequestId == context;
        if (response.Index < 0)
        {
            if (isNewest && outstanding)
            {
                AskAgain(now + RetryAfter);
            }

            return;
        }

        outstanding &= !isNewest;
        int served = ServedBy(response.RequestId);
        if (served == 0)
        {
            return;
        }

        List<ReadRequest> round = asked;
        (asked, spare) = (spare, []);
        asked.AddRange(CollectionsMarshal.AsSpan(round)[served..]);
        round.RemoveRange(served, round.Count - served);
        long index = response.Index;
        applying.Enqueue((index, round));
        OnApplied(applied);
    }

    /// <summary>How many of the asked requests were in this round or in an earlier one.</summary>
    private int ServedBy(ulong round)
    {
        int served = asked.Count;
        while (served > 0 && asked[served - 1].Round > round)
        {
            served--;
        }

        return served;
    }

    /// <summary>Completes every round whose index is applied.</summary>
    public void OnApplied(long applied)
    {
        ServeLeased(applied);

        // Read indexes may fall between rounds (another leader knows less of the commit), so the order of the queue is
        // no order of indexes.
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

    /// <summary>Completes each request whose lease has named an index that is applied.</summary>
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
    /// A new leader: whatever was asked of the old one is void. Its log may never reach an index that a lease has named.
    /// </summary>
    public void OnLeaderChanged(long now)
    {
        askAt = now;
        gathering.InsertRange(0, asked);
        asked.Clear();
        gathering.AddRange(leased);
        leased.Clear();
        if (outstanding)
        {
            AskAgain(now);
        }
    }

    private void AskAgain(long at)
    {
        outstanding = false;
        askAt = at;
        SweepAt = Math.Min(SweepAt, at);
    }

    /// <summary>Checks the deadlines, and asks again if a round stays without a response.</summary>
    public void Sweep(long now, RaftErrorCode expired)
    {
        SweepAt = long.MaxValue;
        if (outstanding && now - askedAt >= SilenceAfter)
        {
            AskAgain(now);
        }

        if (outstanding)
        {
            SweepAt = askedAt + SilenceAfter;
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
