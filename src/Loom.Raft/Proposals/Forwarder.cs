using Loom.Raft.Consensus;

namespace Loom.Raft.Proposals;

/// <summary>
/// Sends proposals to the leader, which may be this member, and records what becomes of each attempt.
/// </summary>
/// <remarks>
/// <para>An attempt is refused, appended at an index and term, superseded, or of unknown fate (rule P3). A proposal
/// without a receipt is sent again after a change of leader, a lost connection or a timeout. A proposal with a receipt
/// is not, because the log will decide it: either it is applied, or an entry of a later term commits at its index or
/// before (decision 0004).</para>
/// <para>The bytes in one message and the bytes without a receipt are bounded (rule P5). The rest waits in a queue,
/// which cannot grow beyond the proposer's window.</para>
/// </remarks>
/// <param name="options">The member's id, its timeouts and its limits.</param>
/// <param name="log">Supplies the terms of committed entries.</param>
/// <param name="outbox">The list to which outgoing messages are added.</param>
/// <param name="firstTag">The tag of the first attempt. It must be random, so that a receipt for an earlier process of
/// this member, which names another entry, matches no attempt of this one.</param>
internal sealed class Forwarder(ReplicaOptions options, ILogTerms log, List<ForwardMessage> outbox, ulong firstTag)
{
    /// <summary>
    /// The bytes that a slow link carries in one election timeout. For each such amount in flight, a receipt may take
    /// one timeout longer. The link is then probably still busy, and a retry would only fill it further.
    /// </summary>
    private const long SlowLinkBytes = 256 << 10;

    private readonly Queue<Pending> ready = new();

    /// <summary>
    /// The proposals that were sent to the leader and not acknowledged yet, by the tag that identifies each sending
    /// (attempt).
    /// </summary>
    private readonly Dictionary<ulong, Pending> unreceipted = [];

    private readonly SortedSet<MemberId> connected = [];
    private long bytesInFlight;
    private ulong nextTag = firstTag == 0 ? 1 : firstTag;

    /// <summary>
    /// How long a proposal that was sent to the leader may go without a receipt before it is sent again, in ns.
    /// </summary>
    public long ResendAfter => options.ElectionTimeout;

    /// <summary>The backoff after a refusal, in ns.</summary>
    public long RetryAfter => options.HeartbeatInterval / 2;

    /// <summary>The index of the last committed entry that was handed to the applier.</summary>
    public long CommittedIndex { get; private set; }

    /// <summary>The term of the entry at <see cref="CommittedIndex"/>.</summary>
    public long CommittedTerm { get; private set; }

    /// <summary>
    /// The index up to which the proposer has had all outcomes. So a proposal that is still unsettled was not applied
    /// at this index or before.
    /// </summary>
    public long AppliedIndex { get; set; }

    public void Connected(MemberId peer) => connected.Add(peer);

    public bool IsConnected(MemberId peer) => connected.Contains(peer);

    public void Disconnected(MemberId peer) => connected.Remove(peer);

    /// <summary>Queues a proposal, which the next <see cref="Flush"/> sends to the leader.</summary>
    public void Enqueue(Pending pending)
    {
        Set(pending, PendingState.Ready);
        ready.Enqueue(pending);
    }

    /// <summary>
    /// Sends the queued proposals to the leader, as far as the limits allow. If this member is the leader, it adds them
    /// to <paramref name="here"/> instead.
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

    /// <summary>
    /// Records the response of this member's own core to a proposal, and returns true if it is a refusal.
    /// </summary>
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
    /// Records a remote leader's response to a forwarded proposal: the index and term of its entry, or a refusal.
    /// </summary>
    /// <returns>The proposal, if its newest attempt was refused or is already superseded. Otherwise null.</returns>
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

        // The receipt may be so late that another entry has already committed at its index.
        return IsSuperseded(pending, CommittedIndex + 1, CommittedTerm) && pending.State == PendingState.Appended
            ? pending
            : null;
    }

    /// <summary>
    /// Forgets those attempts to get a proposal into the log that can never commit, and returns whether its newest
    /// attempt was among them (<see cref="Pending.Supersede"/>).
    /// </summary>
    /// <param name="pending">The proposal.</param>
    /// <param name="from">All entries before this index are committed here.</param>
    /// <param name="term">The committed entry at that index has this term, or will have at least this term.</param>
    public bool IsSuperseded(Pending pending, long from, long term) => pending.Supersede(from, term, log, AppliedIndex);

    /// <summary>
    /// Notes the next committed entry, and returns true if it is the first of a new term.
    /// <see cref="Pending.Supersede"/> must then be called for every unsettled proposal.
    /// </summary>
    public bool Committed(long index, long term)
    {
        bool newTerm = term > CommittedTerm;
        CommittedIndex = index;
        CommittedTerm = term;
        return newTerm;
    }

    /// <summary>Makes a proposal wait for <see cref="RetryAfter"/> before its next attempt.</summary>
    public void BackOff(Pending pending, long now)
    {
        Set(pending, PendingState.Backoff);
        pending.RetryAt = now + RetryAfter;
    }

    /// <summary>
    /// Returns the time at which a proposal must be retried, or long.MaxValue if it waits for no timer.
    /// </summary>
    public long DueAt(Pending pending) =>
        pending.State switch
        {
            PendingState.Backoff => pending.RetryAt,
            PendingState.Forwarded => pending.SentAt + (ResendAfter * (1 + (bytesInFlight / SlowLinkBytes))),
            _ => long.MaxValue,
        };

    /// <summary>Stops waiting for the leader to acknowledge a proposal, and puts it into the given state.</summary>
    public void Forget(Pending pending, PendingState state)
    {
        pending.ForgetTags(unreceipted);
        Set(pending, state);
    }

    /// <summary>
    /// Starts another attempt to get a proposal into the log, and returns the tag by which the leader's response names
    /// that attempt. No tag is 0.
    /// </summary>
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

    /// <summary>Changes the state of a proposal, and keeps the count of bytes in flight right.</summary>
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
