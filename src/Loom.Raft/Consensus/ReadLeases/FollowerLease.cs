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

    /// <param name="received">Up to here this log equals that of the leader, flushed or not.</param>
    public HeldLease Held(long received)
    {
        return new HeldLease(until, Math.Max(from, received), from <= received);
    }

    /// <summary>A new term. What this member has received says nothing about the leader that granted the lease.</summary>
    public void Forget()
    {
        (releasedAt, from) = (askedAt, 0);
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
            state.Send(ToLeader(MessageKind.ReadLease) with { Index = received });
        }
    }

    /// <summary>The receipt does not wait for the flush. It raises no match, and a restart ends the lease anyway.</summary>
    public void OnReceived(long received)
    {
        if (IsAwaited)
        {
            state.Send(ToLeader(MessageKind.Receipt) with { Index = received });
        }
    }

    public void OnResponse(Message m)
    {
        if (m.Incarnation != state.Options.Incarnation)
        {
            return;
        }

        long asked = (long)m.Context;
        if (m.Reject || !state.WantsReadLease)
        {
            Release();
        }
        else if (asked > releasedAt)
        {
            (until, from) = (Math.Max(until, asked + m.RejectHint), Math.Max(from, m.Index));
        }
    }

    private void Release()
    {
        (until, releasedAt) = (Never, askedAt);
        if (!state.Leader.IsNone)
        {
            state.Send(ToLeader(MessageKind.Receipt) with { Reject = true });
        }
    }

    private Message ToLeader(MessageKind kind) =>
        new()
        {
            Kind = kind,
            From = state.Self,
            To = state.Leader,
            Term = state.Term,
            Context = (ulong)askedAt,
            Incarnation = state.Options.Incarnation,
        };
}
