using Loom.Raft.Consensus;

namespace Loom.Raft.Proposals;

/// <summary>
/// Takes each write of this process, sends it to the leader as often as needed, and tells its caller the result.
/// </summary>
/// <remarks>
/// <para>A write on its way into the log is a <i>proposal</i>. If the leader dies or a connection breaks, the proposer
/// cannot know whether the proposal has reached a log. So it retries, and the log may get the write twice. That is safe
/// because the proposal has an id that is the same in every attempt: the session of this process, and a sequence number
/// in that session. Each replica applies an id only once (<c>SessionTable</c>).</para>
/// <para>No result travels between members. The leader only returns a <i>receipt</i>, with the index and term at which
/// it has appended the attempt. The caller gets its result when this replica applies an entry with the proposal's id.
/// So a write takes the same steps on the leader and on a follower, and its caller can read it here at once (decision
/// 0004). To follow a write, read <see cref="Submit"/>, <see cref="Pump"/>, <see cref="OnCommitted"/> and
/// <see cref="OnOutcome"/>.</para>
/// <para>For example, the leader of term 7 appends sequence 57 at index 900, sends the receipt and dies. The proposer
/// waits, because the next leader may still commit that entry. If it does, the caller gets its result. If an entry of
/// term 8 commits at index 900 instead, the attempt is <i>superseded</i>, and 57 is sent again.</para>
/// <para>Invariants:</para>
/// <list type="bullet">
/// <item>A caller is told <c>NotApplied</c> only if no attempt is <i>open</i>: each one was refused before the append,
/// or was superseded. A caller whose deadline passes while an attempt is open is told <c>Unknown</c> (rule P3).</item>
/// <item>A proposal is followed until it is <i>settled</i>, which means applied here or certain never to be applied,
/// even if its caller has timed out or cancelled. A session may be only 1,024 sequences ahead of its oldest unsettled
/// one, so forgotten proposals would block all writes of the process (rule P1).</item>
/// <item>Beyond <see cref="ReplicaOptions.MaxWaitingProposals"/> or <see cref="ReplicaOptions.MaxProposalQueueBytes"/>,
/// a write is refused as <c>Overloaded</c> and not applied (rule P5).</item>
/// </list>
/// </remarks>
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

    /// <summary>The time at which <see cref="Sweep"/> must be called at the latest, in ns.</summary>
    public long SweepAt { get; private set; } = long.MaxValue;

    /// <summary>The id of this process's session, or 0 while it has none.</summary>
    public long Session => unsettled.Session;

    /// <summary>
    /// Roughly the number of writes that are not settled, including those that still wait for a sequence.
    /// </summary>
    public long Unsettled => unsettled.Count;

    /// <inheritdoc cref="UnsettledProposals.Oldest"/>
    public Pending? Oldest => unsettled.Oldest;

    /// <summary>
    /// A counter that grows whenever an entry that this process has sent is applied here, or a snapshot may have
    /// brought one. The readiness check reads it to see whether writes make progress (rule N7).
    /// </summary>
    public long AppliedWrites { get; private set; }

    /// <summary>
    /// Queues a write for the leader, or refuses it at once. Either way, its caller will get one completion.
    /// </summary>
    /// <param name="now">The current time, in ns.</param>
    /// <param name="request">The write, or several writes that share an entry.</param>
    /// <param name="gate">The reason why this replica takes no writes now, or 0 if it takes them.</param>
    public void Submit(long now, ProposalRequest request, RaftErrorCode gate)
    {
        request.Close();
        RaftErrorCode refusal = gate != 0 ? gate : RefusalOf(now, request);
        if (refusal != 0)
        {
            unsettled.Refuse(request, refusal);
            return;
        }

        // A remote client numbers its own writes, so its write need not wait for a sequence here (rule P6).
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

    /// <summary>
    /// Returns the error for a request that is too large, is too late or finds the queue full, or else 0.
    /// </summary>
    private RaftErrorCode RefusalOf(long now, ProposalRequest request)
    {
        if (request.Payload.Length > options.MaxProposalBytes)
        {
            return RaftErrorCode.TooLarge;
        }

        if (request.Deadline <= now)
        {
            return RaftErrorCode.DeadlineExceeded;
        }

        return unsettled.IsFull(request) ? RaftErrorCode.Overloaded : 0;
    }

    /// <summary>
    /// Completes a caller that has stopped waiting, with what is known of its write now. If writes share the request,
    /// <paramref name="part"/> says whose caller it is, and the others keep waiting.
    /// </summary>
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

    /// <summary>
    /// Gives waiting proposals their ids, as far as the session has free sequence numbers, and queues them for the
    /// leader.
    /// </summary>
    public void Pump()
    {
        while (unsettled.Next() is { } pending)
        {
            forwarder.Enqueue(pending);
        }
    }

    /// <summary>
    /// Takes a remote leader's receipt or refusal. If the receipt comes so late that the attempt is already superseded,
    /// the proposal is retried at once.
    /// </summary>
    public void OnReceipt(long now, in ProposalResponse response)
    {
        if (forwarder.Receipt(response) is { } pending)
        {
            if (response.Refusal == ProposalRefusal.None)
            {
                RetryOrSettle(pending);
            }
            else
            {
                OnRefused(now, pending, response.Refusal);
            }
        }
    }

    /// <summary>Takes the receipt or refusal for a proposal that went to this member's own consensus core.</summary>
    public void OnResponseHere(long now, Pending pending, in ProposalResponse response)
    {
        if (forwarder.HandleLocalResponse(pending, response))
        {
            OnRefused(now, pending, response.Refusal);
        }
    }

    /// <summary>
    /// Retries a proposal that the leader has refused, after a backoff. If no earlier attempt can still be applied, the
    /// proposal ends instead when its caller has left or the leader is overloaded. The entry that opens a session is
    /// always retried.
    /// </summary>
    private void OnRefused(long now, Pending pending, ProposalRefusal refusal)
    {
        if (refusal == ProposalRefusal.Invalid)
        {
            // A retry helps only if the damage happened on the way to the leader.
            pending.ThrowIfDamaged();
        }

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
    /// Queues a proposal to be sent to the leader again, with the same id. If no caller waits and no earlier attempt
    /// can still be applied, it settles the proposal instead (rule P3).
    /// </summary>
    private void RetryOrSettle(Pending pending)
    {
        if (pending.NoOpenAttempt && pending.Request is null && pending.Kind != EntryKind.OpenSession)
        {
            unsettled.Settle(pending);
            return;
        }
        forwarder.Enqueue(pending);
    }

    /// <summary>
    /// Retries each proposal that has no receipt, because the leader or the term has changed. A proposal with a receipt
    /// keeps waiting, since the new leader may commit its entry. A change of leader alone fails no write (rule P3).
    /// </summary>
    public void OnLeaderChanged()
    {
        unsettled.ForEachNumbered(this, static (self, pending) =>
        {
            if (pending.State is PendingState.Forwarded or PendingState.Backoff)
            {
                self.RetryOrSettle(pending);
            }
        });
    }

    /// <summary>
    /// Retries the proposals that went to a peer and have no receipt, because the connection has broken. They may have
    /// arrived, so their earlier attempts stay open.
    /// </summary>
    public void OnDisconnected(MemberId peer)
    {
        forwarder.Disconnected(peer);
        unsettled.ForEachNumbered((Self: this, Peer: peer), static (lost, pending) =>
        {
            if (pending.State == PendingState.Forwarded && pending.SentTo == lost.Peer)
            {
                lost.Self.RetryOrSettle(pending);
            }
        });
    }

    /// <summary>
    /// Looks at a committed entry before the applier gets it, and retries the proposals that it supersedes (rule P3).
    /// It must be called for every committed entry, in log order.
    /// </summary>
    /// <param name="entry">The committed entry.</param>
    /// <param name="wantsResult">True if a caller on this member waits for the state machine's response to the
    /// entry.</param>
    /// <returns>True if the entry has an unsettled proposal of this process. Its outcome must then be passed to
    /// <see cref="OnOutcome"/>.</returns>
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

    /// <summary>
    /// Retries each appended proposal whose newest attempt can never commit, now that an entry of this term is
    /// committed at this index.
    /// </summary>
    private void Supersede(long index, long term)
    {
        unsettled.ForEachNumbered((Self: this, Index: index, Term: term), static (at, pending) =>
        {
            if (at.Self.forwarder.IsSuperseded(pending, at.Index, at.Term) && pending.State == PendingState.Appended)
            {
                at.Self.RetryOrSettle(pending);
            }
        });
    }

    /// <inheritdoc cref="ProposalOutcomes.Applied"/>
    public void OnOutcome(in LocalOutcome outcome)
    {
        // A client that has given up on this replica sends its write through another one. Such a write does not show
        // that this replica can reach the leader.
        bool cameAnotherWay = unsettled.Find(outcome.Id) is { IsOfClient: true, State: not PendingState.Appended };
        if (!cameAnotherWay)
        {
            AppliedWrites++;
        }

        outcomes.Applied(outcome);
    }

    /// <summary>
    /// Notes that the log is applied up to an index, and that the results of this process's proposals up to there were
    /// all passed to <see cref="OnOutcome"/>.
    /// </summary>
    public void OnApplied(long index) => forwarder.AppliedIndex = index;

    /// <inheritdoc cref="UnsettledProposals.Inquire"/>
    public SessionInquiry Inquire() => unsettled.Inquire();

    /// <summary>
    /// Handles a snapshot that has moved the state to this index and term, past entries that were never applied here.
    /// The proposals that the snapshot's session table knows get their results from it. Any other attempt at a skipped
    /// index is superseded (rule P3).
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
    /// Fails the callers whose deadline has passed, and retries the proposals whose backoff is over or whose receipt is
    /// overdue.
    /// </summary>
    /// <param name="now">The current time, in ns.</param>
    /// <param name="expired">The error for a caller whose deadline has passed: <c>DeadlineExceeded</c> or
    /// <c>NoQuorum</c>.</param>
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
            RetryOrSettle(pending);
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

    /// <summary>
    /// Schedules a <see cref="Sweep"/> for proposals that were just sent, so that they are retried if no receipt comes.
    /// </summary>
    public void NoticeSent(long now) => SweepAt = Math.Min(SweepAt, now + forwarder.ResendAfter);

    /// <summary>
    /// Fails every waiting caller with this error and with what is known of its write, because the replica has failed
    /// or closes.
    /// </summary>
    public void ConcludeAll(RaftErrorCode code)
    {
        unsettled.ForEachNumbered((unsettled, code), ConcludeIfCallerWaits);
        unsettled.ForEachWaiting((unsettled, code), ConcludeIfCallerWaits);
    }

    private static void ConcludeIfCallerWaits((UnsettledProposals Unsettled, RaftErrorCode Code) with, Pending pending)
    {
        if (pending.Request is not null)
        {
            with.Unsettled.Conclude(pending, with.Code);
        }
    }
}
