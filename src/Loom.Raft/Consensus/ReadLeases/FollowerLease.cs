namespace Loom.Raft.Consensus.ReadLeases;

/// <summary>
/// Holds the read lease of a member that does not lead. It asks for the lease, renews it, tells the leader which
/// entries have arrived, and releases it (rules G2, G3 and G5).
/// </summary>
/// <remarks>
/// Each request carries the time of this member's clock, which also identifies the request. The lease counts from that
/// time, and not from the arrival of the grant, so a delayed grant only shortens the lease.
/// </remarks>
internal sealed class FollowerLease(CoreState state)
{
    private const long Never = long.MinValue;

    /// <summary>The time of this member's newest request for a read lease.</summary>
    private long askedAt = Never;

    /// <summary>
    /// The time of the newest request for a read lease that this member has given up since. A grant for that request,
    /// or for an earlier request, is ignored.
    /// </summary>
    private long releasedAt = Never;

    /// <summary>The time at which this member's read lease ends.</summary>
    private long until = Never;

    /// <summary>
    /// The index up to which the leader may have committed without waiting for this member. Reads under the lease must
    /// wait for it.
    /// </summary>
    private long from;

    /// <summary>
    /// True if this member has asked for a read lease and not released it yet, so the leader may be waiting to hear
    /// which entries have arrived here.
    /// </summary>
    private bool IsAwaited => askedAt > releasedAt;

    private ulong Incarnation => state.Options.Incarnation;

    /// <summary>Returns this member's current read lease, which may have ended already.</summary>
    /// <param name="received">The index up to which this log equals the leader's, whether flushed or not.</param>
    public HeldLease Held(long received)
    {
        return new HeldLease(until, Math.Max(from, received), from <= received);
    }

    /// <summary>
    /// Ends the read lease at a change of term. What this member receives from a new leader says nothing about the
    /// leader that granted the lease.
    /// </summary>
    public void Forget()
    {
        releasedAt = askedAt;
        from = 0;
        until = Never;
    }

    /// <summary>
    /// Asks the leader for a read lease or renews it, at most twice in a heartbeat interval. It releases a lease that
    /// is no longer wanted.
    /// </summary>
    public void Renew(long received)
    {
        if (!state.WantsReadLease && IsAwaited)
        {
            Release();
        }
        else if (
            state.WantsReadLease
            && !state.Leader.IsNone
            && askedAt < state.Now - (state.Options.HeartbeatNanoseconds / 2)
        )
        {
            askedAt = state.Now;
            state.Send(
                new ReadLeaseRequest(state.Self, state.Leader, state.Term)
                {
                    Incarnation = Incarnation,
                    AskedAt = askedAt,
                    Received = received,
                }
            );
        }
    }

    /// <summary>
    /// Tells the leader up to which index this member has received the log, if the leader may be waiting for that. The
    /// receipt need not wait for the flush, because it counts for no quorum, and a restart ends the lease anyway.
    /// </summary>
    public void OnReceived(long received)
    {
        if (IsAwaited)
        {
            state.Send(
                new ReadLeaseReceipt(state.Self, state.Leader, state.Term)
                {
                    Incarnation = Incarnation,
                    Received = received,
                }
            );
        }
    }

    public void OnGrant(ReadLeaseGrant grant)
    {
        if (grant.Incarnation != Incarnation)
        {
            return;
        }

        if (!state.WantsReadLease)
        {
            Release();
        }
        else if (grant.AskedAt > releasedAt)
        {
            until = Math.Max(until, grant.AskedAt + grant.Duration);
            from = Math.Max(from, grant.MinReadIndex);
        }
    }

    public void OnRecall(ReadLeaseRecall recall)
    {
        if (recall.Incarnation == Incarnation)
        {
            Release();
        }
    }

    private void Release()
    {
        until = Never;
        releasedAt = askedAt;
        if (!state.Leader.IsNone)
        {
            state.Send(
                new ReadLeaseRelease(state.Self, state.Leader, state.Term)
                {
                    Incarnation = Incarnation,
                    AskedAt = askedAt,
                }
            );
        }
    }
}
