namespace Loom.Raft.Consensus.ReadLeases;

/// <summary>Grants read leases on the leader, and holds commits back for their holders (rules G2 to G6).</summary>
/// <remarks>
/// <para>The holder of a lease serves linearizable reads without the network. In return, an entry that may change such
/// a read does not commit until each holder has received it, or that holder's lease has ended.</para>
/// <para>Invariants:</para>
/// <list type="bullet">
/// <item>A member has at most one lease.</item>
/// <item>No lease outlasts the voters' promise to elect no other leader (<see cref="LeaderPromises"/>), because a new
/// leader would not wait for the holder.</item>
/// <item>All leases end before a transfer of leadership starts an election, and before another configuration
/// commits.</item>
/// </list>
/// </remarks>
internal sealed class LeaderLeases(CoreState state, LeaderLog log, LeaderPromises promises, AwaitedEntries awaited)
{
    private readonly List<GrantedLease> granted = [];

    public IReadOnlyList<GrantedLease> Granted => granted;

    /// <summary>
    /// True if no lease may be granted, because a transfer of leadership is under way or has sent its
    /// <see cref="TimeoutNow"/> in this term (rule G5).
    /// </summary>
    public bool AreSuspended { get; set; }

    /// <summary>The highest index that the holders of leases let this leader commit (rules G3 and G9).</summary>
    public long CommitLimit
    {
        get
        {
            long limit = awaited.LimitFor(ReceivedByAll);
            return limit;
        }
    }

    /// <summary>
    /// The time at which <see cref="Expire"/> must be called at the latest, or long.MaxValue if no lease is granted.
    /// </summary>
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

    /// <summary>
    /// The time by this leader's clock until which a lease may be used, including the leader's own. It may lie in the
    /// past.
    /// </summary>
    public long UsableUntil => MayGrant ? promises.Until : long.MinValue;

    /// <summary>
    /// True if the configuration has read leases, is committed and is not joint, and this leader has committed an entry
    /// of its own term.
    /// </summary>
    public bool AreOn =>
        state.ReadLeaseDuration > 0
        && state.Commit >= Math.Max(log.FirstOfTerm, state.Configurations.Index)
        && !state.Quorum.Configuration.IsJoint;

    private bool MayGrant => AreOn && !AreSuspended;

    /// <summary>
    /// The index up to which every holder has received the log, or long.MaxValue if there is no holder.
    /// </summary>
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
    /// Returns whether a distant follower may commit up to this index by counting the voters' flushes itself (rule E9).
    /// That follower cannot see what the holders of read leases have received, so it may do so only for entries that
    /// wait for no holder.
    /// </summary>
    public bool AllowCounting(long index)
    {
        return granted.Count == 0 || (awaited.HasScope && index <= CommitLimit);
    }

    /// <summary>
    /// Forgets all leases at the start of a term. The voters could elect this leader only after their promises had
    /// ended, so each lease of a former term has ended too (rule G1).
    /// </summary>
    public void Begin()
    {
        granted.Clear();
        awaited.End();
        AreSuspended = false;
        promises.Forget();
    }

    /// <summary>
    /// Grants or renews a member's lease if that is safe now. Otherwise it sends no response, and the member asks again
    /// at the next heartbeat.
    /// </summary>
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

            // The entries so far may commit without the new holder, so its reads must wait for all of them.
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

    /// <summary>
    /// Notes how far the holder of a read lease has received the log. A <c>ReadLeaseReceipt</c> says that, and so does
    /// each request to renew the lease.
    /// </summary>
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

    /// <summary>
    /// Ends a lease that its holder has given up. The holder may have left the configuration by now (rule G5).
    /// </summary>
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
    /// Recalls all leases, because a configuration was appended. The promises of the former voters do not bind the new
    /// ones, so that configuration may commit only after each lease has ended (rule G5).
    /// </summary>
    public void OnConfiguration()
    {
        promises.Forget();
        RecallAll();
    }

    /// <summary>Asks each holder to release its lease (rule G5).</summary>
    public void RecallAll() => granted.ForEach(Recall);

    /// <summary>Removes the leases whose time is over, and returns whether there was any.</summary>
    public bool Expire()
    {
        if (granted.Count == 0 || granted.RemoveAll(lease => state.Now >= lease.EndsAt) == 0)
        {
            return false;
        }

        ForgetReceived();
        return true;
    }

    /// <summary>
    /// Recalls the lease of a holder that is slow (rule G6) or whose clock is in doubt (rule G8), and repeats earlier
    /// recalls. Call it at each heartbeat.
    /// </summary>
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

    /// <summary>
    /// Returns whether a member may get a new lease. It must be well and caught up, and not in the backoff of a slow
    /// holder (rule G6).
    /// </summary>
    private bool MayHold(Progress member) =>
        member is { Replicating: true, IsMissing: false }
        && member.Next > state.Commit
        && member.LeaseBackoff.HasEnded(state.Now);

    /// <summary>
    /// Returns whether a request for a read lease shows that its sender and this leader agree on which part of the
    /// state leases cover (rule G9).
    /// </summary>
    /// <remarks>
    /// A holder reads by the scope of the newest configuration in its own log, which must not be wider than the scope
    /// for which this leader waits. So it must have this leader's configuration. It must also have an entry of this
    /// term, because otherwise its log may end with a configuration of a former leader.
    /// </remarks>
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

    /// <summary>
    /// Returns whether a holder's release of its read lease also covers its newest request that was granted. A delayed
    /// release must not end a lease that was granted after it.
    /// </summary>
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
