namespace Loom.Raft.Consensus.ReadLeases;

/// <summary>
/// The read lease of a member that does not lead: it asks, renews, tells what it has received, and releases (G2, G3, G5).
/// A request is named by the time of this member's clock, and the lease counts from that time. So a slow response only
/// shortens it.
/// </summary>
internal sealed class FollowerLease(CoreState state)
{
    private const long Never = long.MinValue;

    private long askedAt = Never;

    /// <summary>No grant of a request up to this one is used.</summary>
    private long releasedAt = Never;

    private long until = Never;

    /// <summary>The leader may have committed up to here without this member.</summary>
    private long from;

    /// <summary>The leader may be waiting for this member's receipts.</summary>
    private bool IsAwaited => askedAt > releasedAt;

    private ulong Incarnation => state.Options.Incarnation;

    /// <param name="received">Up to here this log equals that of the leader, flushed or not.</param>
    public HeldLease Held(long received)
    {
        return new HeldLease(until, Math.Max(from, received), from <= received);
    }

    /// <summary>A new term. What this member has received says nothing about the leader that granted the lease.</summary>
    public void Forget()
    {
        releasedAt = askedAt;
        from = 0;
        until = Never;
    }

    /// <summary>Asks for a lease or renews it, at most twice in a heartbeat interval. Releases one that is not wanted.</summary>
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

    /// <summary>The receipt does not wait for the flush. It raises no match, and a restart ends the lease anyway.</summary>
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
