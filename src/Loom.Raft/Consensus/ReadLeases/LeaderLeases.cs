namespace Loom.Raft.Consensus.ReadLeases;

/// <summary>
/// The read leases that this leader has granted (G2 to G6), at most one for each member. A holder serves linearizable
/// reads without the network. In return no entry that may change such a read commits before each holder has received it.
/// </summary>
internal sealed class LeaderLeases(CoreState state, LeaderLog log, LeaderPromises promises, AwaitedEntries awaited)
{
    private readonly List<GrantedLease> granted = [];

    public IReadOnlyList<GrantedLease> Granted => granted;

    /// <summary>A transfer of leadership is under way, or has sent its order in this term (G5).</summary>
    public bool AreSuspended { get; set; }

    /// <summary>This leader may commit up to here (G3, G9).</summary>
    public long CommitLimit
    {
        get
        {
            long limit = awaited.LimitFor(ReceivedByAll);
            return limit;
        }
    }

    /// <summary>When <see cref="Expire"/> is due.</summary>
    public long NextDeadline
    {
        get
        {
            long deadline = long.MaxValue;
            foreach (GrantedLease lease in granted)
            {
                deadline = Math.Min(deadline, lease.EndsAt);
            }

            return deadline;
        }
    }

    /// <summary>The time of this leader's clock until which any lease may be used, its own too. It may have passed.</summary>
    public long UsableUntil => MayGrant ? promises.Until : long.MinValue;

    /// <summary>The configuration has read leases, and this leader knows all that is committed.</summary>
    public bool AreOn =>
        state.ReadLeaseDuration > 0
        && state.Commit >= Math.Max(log.FirstOfTerm, state.Configurations.Index)
        && !state.Quorum.Configuration.IsJoint;

    private bool MayGrant => AreOn && !AreSuspended;

    /// <summary>What each holder has received. Without a holder it is long.MaxValue.</summary>
    private long ReceivedByAll
    {
        get
        {
            long received = long.MaxValue;
            foreach (GrantedLease lease in granted)
            {
                received = Math.Min(received, lease.Received);
            }

            return received;
        }
    }

    /// <summary>Returns the index up to which this one lease lets the leader commit.</summary>
    public long LimitOf(GrantedLease lease) => awaited.LimitFor(lease.Received);

    /// <summary>
    /// Whether a far member may commit up to this index by its own count (E9). It cannot see the receipts of the holders,
    /// so it may do that only where no holder is awaited.
    /// </summary>
    public bool AllowCounting(long index)
    {
        return granted.Count == 0 || (awaited.HasScope && index <= CommitLimit);
    }

    /// <summary>A new term. This leader was elected, so each lease of a former term has ended (G1).</summary>
    public void Begin()
    {
        granted.Clear();
        awaited.End();
        AreSuspended = false;
        promises.Forget();
    }

    /// <summary>A request that is not granted gets no response. The member asks again at the next heartbeat.</summary>
    public void OnRequest(ReadLeaseRequest request, Progress member)
    {
        if (state.Inputs.DoubtedClocks.Contains(request.From))
        {
            return;
        }

        promises.Want();
        long until = UsableUntil;
        GrantedLease? lease = Find(request.From);
        bool mayHave = lease is null
            ? MayHold(member) && KnowsScope(request)
            : !lease.IsRecalled && IsOwn(lease, request);
        if (until <= state.Now || !mayHave)
        {
            return;
        }

        if (lease is null)
        {
            if (granted.Count == 0)
            {
                awaited.Begin();
            }

            // What this log holds may commit without the holder. So its reads wait for all of that.
            lease = new GrantedLease(request.From, request.Incarnation, state.Log.LastIndex);
            granted.Add(lease);
        }

        lease.AskedAt = Math.Max(lease.AskedAt, request.AskedAt);
        lease.EndsAt = Math.Max(lease.EndsAt, state.Now + LeaseMargin.Lengthen(until - state.Now));
        state.Send(
            new ReadLeaseGrant(state.Self, lease.Holder, state.Term)
            {
                Incarnation = lease.Incarnation,
                AskedAt = request.AskedAt,
                Duration = until - state.Now,
                MinReadIndex = lease.Received,
            }
        );
    }

    /// <summary>Notes how far a holder has received the log. A receipt says that, and so does each renewal.</summary>
    public void OnReceived(ReadMessage message, long received)
    {
        if (Find(message.From) is not { } lease || !IsOwn(lease, message))
        {
            return;
        }

        if (!lease.IsRecalled)
        {
            lease.Received = Math.Max(lease.Received, received);
        }

        ForgetReceived();
    }

    /// <summary>Ends a lease that its holder has given up. The holder may have left the configuration by now (rule G5).</summary>
    public void OnRelease(ReadLeaseRelease release)
    {
        if (Find(release.From) is not { } lease || !IsOwn(lease, release))
        {
            return;
        }

        if (Covers(release, lease))
        {
            granted.Remove(lease);
        }

        ForgetReceived();
    }

    /// <summary>
    /// A configuration was appended. The promises of the former voters do not bind the new ones. So it commits only
    /// after each lease has ended (G5).
    /// </summary>
    public void OnConfiguration()
    {
        promises.Forget();
        RecallAll();
    }

    /// <summary>Asks each holder to release its lease (G5).</summary>
    public void RecallAll() => granted.ForEach(Recall);

    /// <summary>True: a lease has ended by time.</summary>
    public bool Expire()
    {
        if (granted.Count == 0 || granted.RemoveAll(lease => state.Now >= lease.EndsAt) == 0)
        {
            return false;
        }

        ForgetReceived();
        return true;
    }

    /// <summary>At each heartbeat: repeats the recalls, and recalls the lease of a slow holder (G6) or a doubted clock (G8).</summary>
    public void Check(Replicator replicator)
    {
        foreach (GrantedLease lease in granted)
        {
            if (lease.IsRecalled || state.Inputs.DoubtedClocks.Contains(lease.Holder))
            {
                Recall(lease);
            }
            else if (lease.Received >= lease.Due.Index)
            {
                // A far holder is not a slow one: no receipt can come sooner than its best round trip.
                long roundTrip = replicator.Find(lease.Holder)?.LeastRoundTripNanoseconds ?? 0;
                lease.Due = (state.Log.LastIndex, state.Now + Math.Max(state.ReadLeaseDuration / 4, 2 * roundTrip));
            }
            else if (state.Now >= lease.Due.At)
            {
                replicator.Find(lease.Holder)?.LeaseBackoff.Begin(state.Now, state.ReadLeaseDuration);
                lease.IsSlow = true;
                Recall(lease);
            }
        }
    }

    private bool MayHold(Progress member) =>
        member is { Replicating: true, IsMissing: false }
        && member.Next > state.Commit
        && member.LeaseBackoff.HasEnded(state.Now);

    /// <summary>
    /// A holder reads by the scope of the newest configuration in its own log, and that must not be wider than the one
    /// for which this leader waits (G9). So its request must show that it has this leader's configuration. It must also
    /// have an entry of this term, because otherwise its log may end with a configuration of a former leader.
    /// </summary>
    private bool KnowsScope(ReadLeaseRequest request) =>
        state.Quorum.Configuration.ReadLeaseScope.Length == 0
        || request.Received >= Math.Max(state.Configurations.Index, log.FirstOfTerm);

    private void ForgetReceived()
    {
        if (granted.Count == 0)
        {
            awaited.End();
        }
        else
        {
            awaited.ForgetUpTo(ReceivedByAll);
        }
    }

    private static bool IsOwn(GrantedLease lease, ReadMessage message) => lease.Incarnation == message.Incarnation;

    /// <summary>A release that was held up says nothing about a later grant.</summary>
    private static bool Covers(ReadLeaseRelease release, GrantedLease lease) => release.AskedAt >= lease.AskedAt;

    private void Recall(GrantedLease lease)
    {
        lease.IsRecalled = true;
        state.Send(new ReadLeaseRecall(state.Self, lease.Holder, state.Term) { Incarnation = lease.Incarnation });
    }

    public GrantedLease? Find(MemberId holder)
    {
        foreach (GrantedLease lease in granted)
        {
            if (lease.Holder == holder)
            {
                return lease;
            }
        }

        return null;
    }
}
