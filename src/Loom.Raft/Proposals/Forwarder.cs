using Loom.Raft.Consensus;

namespace Loom.Raft.Proposals;

/// <summary>
/// Gets proposals to the leader, here or elsewhere, and follows each attempt: refused, in a log at (index, term),
/// superseded, or not known (P3).
/// Sends again on a new leader, a lost connection or silence, but never what has a receipt: the log itself decides that
/// (decision 0004), either by apply or by a committed entry of a later term at or before its place.
/// Bounds (P5): bytes per message, bytes without a receipt; the rest stays in the ready queue, which the proposer's
/// window bounds.
/// </summary>
/// <param name="options">Settings and bounds.</param>
/// <param name="log">Terms of committed entries.</param>
/// <param name="outbox">Where messages go.</param>
/// <param name="firstTag">Random: a receipt for this member's former life must not be taken for one of ours (it
/// would name another entry).</param>
internal sealed class Forwarder(ReplicaOptions options, ILogTerms log, List<ForwardMessage> outbox, ulong firstTag)
{
    /// <summary>
    /// What a slow link carries in an election timeout. Silence behind more bytes than this is the time of their transfer.
    /// Sending them again then would only fill the link further.
    /// </summary>
    private const long SlowLinkBytes = 256 << 10;

    private readonly Queue<Pending> ready = new();
    private readonly Dictionary<ulong, Pending> unreceipted = [];
    private readonly SortedSet<MemberId> connected = [];
    private long bytesInFlight;
    private ulong nextTag = firstTag == 0 ? 1 : firstTag;

    /// <summary>Silence after which an attempt is repeated.</summary>
    public long ResendAfter => options.ElectionTimeout;

    /// <summary>Pause after a refusal.</summary>
    public long RetryAfter => options.HeartbeatInterval / 2;

    /// <summary>Committed entries were handed over up to here …</summary>
    public long CommittedIndex { get; private set; }

    /// <summary>… the last one of this term.</summary>
    public long CommittedTerm { get; private set; }

    /// <summary>Outcomes of everything up to here were taken: what is not settled was not applied there.</summary>
    public long AppliedIndex { get; set; }

    public void Connected(MemberId peer) => connected.Add(peer);

    public bool IsConnected(MemberId peer) => connected.Contains(peer);

    public void Disconnected(MemberId peer) => connected.Remove(peer);

    /// <summary>Queues it for the next <see cref="Flush"/>.</summary>
    public void Enqueue(Pending pending)
    {
        Set(pending, PendingState.Ready);
        ready.Enqueue(pending);
    }

    /// <summary>
    /// Sends what is ready to the leader; with this member leading, puts it into <paramref name="here"/> instead.
    /// </summary>
    public void Flush(long now, MemberId leader, List<Pending> here)
    {
        if (leader == options.Id)
        {
            while (ready.TryDequeue(out Pending? pending))
            {
                if (pending.State == PendingState.Ready)
                {
                    Begin(pending);
                    here.Add(pending);
                }
            }
        }
        else if (!leader.IsNone && connected.Contains(leader))
        {
            while (
                ready.Count > 0
                && bytesInFlight < options.MaxForwardInFlightBytes
                && NextMessage(now, leader) is { Count: > 0 } items
            )
            {
                outbox.Add(new ForwardProposals(options.Id, leader, items));
            }
        }
    }

    private List<ProposalItem> NextMessage(long now, MemberId leader)
    {
        List<ProposalItem> items = new(Math.Min(ready.Count, 64));
        long bytes = 0;
        while (ready.TryPeek(out Pending? pending))
        {
            if (pending.State != PendingState.Ready)
            {
                ready.Dequeue();
                continue;
            }

            bytes += pending.Body.Length;
            if (items.Count > 0 && bytes > options.MaxForwardBytes)
            {
                break;
            }

            ready.Dequeue();
            ulong tag = Begin(pending);
            unreceipted.Add(tag, pending);
            pending.SentAt = now;
            pending.SentTo = leader;
            if (pending.Request is { FirstSent: 0 } request)
            {
                request.FirstSent = now;
            }

            Set(pending, PendingState.Forwarded);
            items.Add(new ProposalItem(tag, pending.Kind, pending.Body));
        }

        return items;
    }

    /// <summary>The core's response to one that was proposed here. True: refused.</summary>
    public bool HandleLocalResponse(Pending pending, in ProposalResponse response)
    {
        if (response.Refusal == ProposalRefusal.None)
        {
            Set(pending, PendingState.Appended);
            pending.ReceiptForNewest(response.Index, response.Term);
            return false;
        }

        pending.RefuseNewest();
        return true;
    }

    /// <summary>
    /// A receipt from a leader. Returns the proposal if its newest attempt was refused or turned out to be superseded,
    /// else null.
    /// </summary>
    public Pending? Receipt(in ProposalResponse response)
    {
        if (!unreceipted.Remove(response.Tag, out Pending? pending))
        {
            return null;
        }

        if (response.Refusal != ProposalRefusal.None)
        {
            return pending.Refused(response.Tag) && pending.State == PendingState.Forwarded ? pending : null;
        }

        if (pending.Receipt(response.Tag, response.Index, response.Term) && pending.State == PendingState.Forwarded)
        {
            Set(pending, PendingState.Appended);
        }

        // The receipt may come after the log went another way there.
        return IsSuperseded(pending, CommittedIndex + 1, CommittedTerm) && pending.State == PendingState.Appended
            ? pending
            : null;
    }

    /// <summary>
    /// What <see cref="Pending.Supersede"/> says, given that the entry before <paramref name="from"/> and all before it
    /// are committed here and a term was reached.
    /// </summary>
    public bool IsSuperseded(Pending pending, long from, long term) => pending.Supersede(from, term, log, AppliedIndex);

    /// <summary>
    /// An entry committed. True when its term is new: then <see cref="Pending.Supersede"/> is due for every unsettled
    /// proposal.
    /// </summary>
    public bool Committed(long index, long term)
    {
        bool newTerm = term > CommittedTerm;
        CommittedIndex = index;
        CommittedTerm = term;
        return newTerm;
    }

    /// <summary>Waits before the next attempt.</summary>
    public void BackOff(Pending pending, long now)
    {
        Set(pending, PendingState.Backoff);
        pending.RetryAt = now + RetryAfter;
    }

    /// <summary>When this one wants attention, or <see cref="long.MaxValue"/>.</summary>
    public long DueAt(Pending pending) =>
        pending.State switch
        {
            PendingState.Backoff => pending.RetryAt,
            PendingState.Forwarded => pending.SentAt + (ResendAfter * (1 + (bytesInFlight / SlowLinkBytes))),
            _ => long.MaxValue,
        };

    /// <summary>No attempt is followed any more.</summary>
    public void Forget(Pending pending, PendingState state)
    {
        pending.ForgetTags(unreceipted);
        Set(pending, state);
    }

    private ulong Begin(Pending pending)
    {
        ulong tag = nextTag++;
        if (nextTag == 0)
        {
            nextTag = 1;
        }

        ulong forgotten = pending.Begin(tag);
        if (forgotten != 0)
        {
            unreceipted.Remove(forgotten);
        }

        return tag;
    }

    private void Set(Pending pending, PendingState state)
    {
        if (pending.State == PendingState.Forwarded)
        {
            bytesInFlight -= pending.Body.Length;
        }

        pending.State = state;
        if (state == PendingState.Forwarded)
        {
            bytesInFlight += pending.Body.Length;
        }
    }
}
