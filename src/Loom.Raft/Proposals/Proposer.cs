using Loom.Raft.Consensus;

namespace Loom.Raft.Proposals;

/// <summary>
/// The one door for writes of this process (decision 0004). A proposal waits for its place in the session's window,
/// gets an id for ever, goes to the leader as often as needed, and is settled by this replica's own apply, found by
/// that id; or it is certain never to be applied (P3).
/// The caller may leave earlier (deadline, cancel); the proposal is settled all the same, or 1,024 abandoned writes
/// would wedge the process (P1).
/// Bounds (P5): <see cref="ReplicaOptions.MaxWaitingProposals"/>, <see cref="ReplicaOptions.MaxProposalQueueBytes"/> →
/// NotApplied(Overloaded).
/// </summary>
internal sealed class Proposer
{
    private readonly ReplicaOptions options;
    private readonly Forwarder forwarder;
    private readonly UnsettledProposals unsettled;
    private readonly ProposalOutcomes outcomes;

    public Proposer(ReplicaOptions options, Forwarder forwarder, List<ProposalCompletion> completions, ulong firstNonce)
    {
        this.options = options;
        this.forwarder = forwarder;
        unsettled = new UnsettledProposals(options, forwarder, completions, firstNonce);
        outcomes = new ProposalOutcomes(unsettled);
    }

    /// <summary>When <see cref="Sweep(long, RaftErrorCode)"/> is due.</summary>
    public long SweepAt { get; private set; } = long.MaxValue;

    /// <summary>The session of this process, or 0.</summary>
    public long Session => unsettled.Session;

    /// <summary>Proposals that are not settled, waiting ones included.</summary>
    public long Unsettled => unsettled.Count;

    /// <inheritdoc cref="UnsettledProposals.Oldest"/>
    public Pending? Oldest => unsettled.Oldest;

    /// <summary>Grows whenever an entry that this process has sent is applied here, or a snapshot may have brought one (N7).</summary>
    public long AppliedWrites { get; private set; }

    /// <summary>
    /// Takes a request, or refuses it at once with <paramref name="gate"/> (0: open) or because a bound is reached.
    /// </summary>
    public void Submit(long now, ProposalRequest request, RaftErrorCode gate)
    {
        request.Close();
        RaftErrorCode refusal =
            gate != 0 ? gate
            : request.Payload.Length > options.MaxProposalBytes ? RaftErrorCode.TooLarge
            : request.Deadline <= now ? RaftErrorCode.DeadlineExceeded
            : unsettled.IsFull(request) ? RaftErrorCode.Overloaded
            : 0;
        if (refusal != 0)
        {
            unsettled.Refuse(request, refusal);
            return;
        }

        if (request.Client is { } client)
        {
            forwarder.Enqueue(unsettled.Add(request, client));
        }
        else
        {
            unsettled.Add(request);
        }

        SweepAt = Math.Min(SweepAt, request.Deadline);
    }

    /// <summary>The caller leaves: it learns what is known now.</summary>
    public void Abandon(ProposalRequest? request, int part = 0)
    {
        if (request?.Pending is not { } pending || pending.Request != request || request.Shared?.HasLeft(part) == true)
        {
            return;
        }

        if (request.Shared?.Waiting > 1)
        {
            unsettled.Leave(pending, part);
        }
        else
        {
            unsettled.Conclude(pending, RaftErrorCode.DeadlineExceeded);
        }
    }

    /// <summary>Gives ids to those that wait, as far as the window allows, and queues them for the leader.</summary>
    public void Pump()
    {
        while (unsettled.Next() is { } pending)
        {
            forwarder.Enqueue(pending);
        }
    }

    /// <summary>A receipt of a leader elsewhere, or a refusal.</summary>
    public void OnReceipt(long now, in ProposalResponse response)
    {
        if (forwarder.Receipt(response) is { } pending)
        {
            if (response.Refusal == ProposalRefusal.None)
            {
                Again(pending);
            }
            else
            {
                OnRefused(now, pending, response.Refusal);
            }
        }
    }

    /// <summary>The response of the core here.</summary>
    public void OnResponseHere(long now, Pending pending, in ProposalResponse response)
    {
        if (forwarder.HandleLocalResponse(pending, response))
        {
            OnRefused(now, pending, response.Refusal);
        }
    }

    private void OnRefused(long now, Pending pending, ProposalRefusal refusal)
    {
        if (pending.NoOpenAttempt && pending.Kind != EntryKind.OpenSession)
        {
            if (pending.Request is null)
            {
                unsettled.Settle(pending);
                return;
            }

            if (refusal == ProposalRefusal.Overloaded)
            {
                unsettled.Conclude(pending, RaftErrorCode.Overloaded);
                return;
            }
        }

        forwarder.BackOff(pending, now);
        SweepAt = Math.Min(SweepAt, pending.RetryAt);
    }

    /// <summary>
    /// The proposal's newest attempt is over. The next one follows, unless no caller waits and it is certain that no
    /// attempt applies (P3).
    /// </summary>
    private void Again(Pending pending)
    {
        if (pending.NoOpenAttempt && pending.Request is null && pending.Kind != EntryKind.OpenSession)
        {
            unsettled.Settle(pending);
            return;
        }
        forwarder.Enqueue(pending);
    }

    /// <summary>
    /// Another leader or term: a proposal without a receipt is sent again; one with a receipt waits for the log. No
    /// proposal fails by this alone (P3).
    /// </summary>
    public void OnLeaderChanged()
    {
        unsettled.ForEachNumbered(this, static (self, pending) =>
        {
            if (pending.State is PendingState.Forwarded or PendingState.Backoff)
            {
                self.Again(pending);
            }
        });
    }

    /// <summary>The forward channel to a peer broke: what was sent on it may have arrived or not.</summary>
    public void OnDisconnected(MemberId peer)
    {
        forwarder.Disconnected(peer);
        unsettled.ForEachNumbered((Self: this, Peer: peer), static (lost, pending) =>
        {
            if (pending.State == PendingState.Forwarded && pending.SentTo == lost.Peer)
            {
                lost.Self.Again(pending);
            }
        });
    }

    /// <summary>
    /// Called for every committed entry in order, before it is handed to the applier: supersedes attempts (P3), and
    /// finds out whether this process proposed it.
    /// </summary>
    public bool OnCommitted(in Entry entry, out bool wantsResult)
    {
        if (forwarder.Committed(entry.Index, entry.Term))
        {
            Supersede(entry.Index, entry.Term);
        }

        wantsResult = false;
        if (!Envelope.Has(entry.Kind) || entry.Body.Length < Envelope.HeaderBytes)
        {
            return false;
        }

        EnvelopeHeader header = Envelope.ReadHeader(entry.Body.Span);
        if (entry.Kind == EntryKind.OpenSession)
        {
            return unsettled.Opens(header);
        }

        Pending? pending = unsettled.Find(header.Id);
        wantsResult = pending?.Request is not null;
        return pending is not null;
    }

    private void Supersede(long index, long term)
    {
        unsettled.ForEachNumbered((Self: this, Index: index, Term: term), static (at, pending) =>
        {
            if (at.Self.forwarder.IsSuperseded(pending, at.Index, at.Term) && pending.State == PendingState.Appended)
            {
                at.Self.Again(pending);
            }
        });
    }

    /// <inheritdoc cref="ProposalOutcomes.Applied"/>
    public void OnOutcome(in LocalOutcome outcome)
    {
        // A client that has left this replica sends its write through another one. That says nothing of the way from here.
        bool cameAnotherWay = unsettled.Find(outcome.Id) is { IsOfClient: true, State: not PendingState.Appended };
        if (!cameAnotherWay)
        {
            AppliedWrites++;
        }

        outcomes.Applied(outcome);
    }

    /// <summary>Everything up to here is applied, and the outcomes of it were taken.</summary>
    public void OnApplied(long index) => forwarder.AppliedIndex = index;

    /// <inheritdoc cref="UnsettledProposals.Inquire"/>
    public SessionInquiry Inquire() => unsettled.Inquire();

    /// <summary>
    /// The state jumped to (index, term) (P3). Its sessions end the proposals that they know, and attempts whose place
    /// was passed are over.
    /// </summary>
    public void OnJump(long index, long term, SessionInquiry inquiry, SessionResponses responses)
    {
        AppliedWrites++;
        outcomes.Installed(index, inquiry, responses);
        OnApplied(index);
        _ = forwarder.Committed(index, term);
        Supersede(index, term);
    }

    /// <summary>
    /// Looks at deadlines, pauses and silences. <paramref name="expired"/> says why a deadline passed: DeadlineExceeded
    /// or NoQuorum.
    /// </summary>
    public void Sweep(long now, RaftErrorCode expired)
    {
        SweepAt = long.MaxValue;
        unsettled.ForEachNumbered((Self: this, Now: now, Expired: expired), static (sweep, pending) =>
        {
            sweep.Self.SweepDeadline(pending, sweep.Now, sweep.Expired);
            sweep.Self.SweepAttempt(pending, sweep.Now);
        });
        unsettled.ForEachWaiting((Self: this, Now: now, Expired: expired), static (sweep, pending) =>
            sweep.Self.SweepDeadline(pending, sweep.Now, sweep.Expired)
        );
    }

    private void SweepAttempt(Pending pending, long now)
    {
        long due = forwarder.DueAt(pending);
        if (due <= now)
        {
            Again(pending);
        }
        else
        {
            SweepAt = Math.Min(SweepAt, due);
        }
    }

    private void SweepDeadline(Pending pending, long now, RaftErrorCode expired)
    {
        if (pending.Request is not { } request)
        {
            return;
        }

        if (request.Deadline <= now)
        {
            unsettled.Conclude(pending, expired);
        }
        else
        {
            SweepAt = Math.Min(SweepAt, request.Deadline);
        }
    }

    /// <summary>Something was sent: its silence must be noticed.</summary>
    public void NoticeSent(long now) => SweepAt = Math.Min(SweepAt, now + forwarder.ResendAfter);

    /// <summary>Every caller is told what is known; for a replica that failed or closes.</summary>
    public void ConcludeAll(RaftErrorCode code)
    {
        unsettled.ForEachNumbered((unsettled, code), ConcludeIfAsked);
        unsettled.ForEachWaiting((unsettled, code), ConcludeIfAsked);
    }

    private static void ConcludeIfAsked((UnsettledProposals Unsettled, RaftErrorCode Code) with, Pending pending)
    {
        if (pending.Request is not null)
        {
            with.Unsettled.Conclude(pending, with.Code);
        }
    }
}
