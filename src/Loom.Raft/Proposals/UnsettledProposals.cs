using Loom.Raft.Model;

namespace Loom.Raft.Proposals;

/// <summary>Holds every proposal of this process that is not settled yet, and ends each of them.</summary>
/// <remarks>
/// <para>It holds the proposals that wait for a sequence, those that have one, those of remote clients, and the one
/// that opens the session.</para>
/// <para>A proposal ends in two steps. It is <i>completed</i> when its caller gets a result, which may be a timeout. It
/// is <i>settled</i> when it was applied here or can never be applied, and only then may the session's floor pass
/// it.</para>
/// </remarks>
/// <param name="options">The member's id and its limits.</param>
/// <param name="forwarder">Follows the attempts of each proposal until it is settled.</param>
/// <param name="completions">The list to which results for callers are added.</param>
/// <param name="firstNonce">A random number, from which the nonces of this process's sessions are derived.</param>
internal sealed class UnsettledProposals(
    ReplicaOptions options,
    Forwarder forwarder,
    List<ProposalCompletion> completions,
    ulong firstNonce
)
{
    /// <summary>
    /// The max number of sequence numbers, and so of writes, that a session may have in flight (rule P1).
    /// </summary>
    private const int Window = 1024;

    private readonly PendingProposals numbered = new(Window);
    private readonly ProposalQueue queue = new(options);
    private readonly SessionOpening opening = new(options, firstNonce);
    private readonly List<Pending> drained = [];
    private readonly Dictionary<ProposalId, Pending> ofClients = [];

    /// <summary>The id of this process's session, or 0 while it has none.</summary>
    public long Session => opening.Session;

    public long Count => queue.Count + (numbered.Next - numbered.Floor) + ofClients.Count;

    /// <summary>
    /// Roughly the proposal that has been in flight for the longest time, or null if none is in flight.
    /// </summary>
    public Pending? Oldest
    {
        get
        {
            if ((opening.Pending ?? numbered.Find(numbered.Floor)) is { } own)
            {
                return own;
            }

            using Dictionary<ProposalId, Pending>.ValueCollection.Enumerator all = ofClients.Values.GetEnumerator();
            return all.MoveNext() ? all.Current : null;
        }
    }

    /// <summary>Returns the unsettled proposal with this id, or null.</summary>
    public Pending? Find(ProposalId id) =>
        Session != 0 && id.Session == Session ? numbered.Find(id.Sequence) : ofClients.GetValueOrDefault(id);

    public bool IsFull(ProposalRequest request) => queue.IsFull(request, ofClients.Count);

    /// <summary>Queues a write of this process. It gets its id later, from <see cref="Next"/>.</summary>
    public void Add(ProposalRequest request)
    {
        Pending pending = Begin(EntryKind.Command, request.Payload, request);
        queue.Enqueue(pending);
    }

    /// <summary>
    /// Adds a write that a remote client has numbered, and returns its proposal, which can go to the leader at once
    /// (rule P6).
    /// </summary>
    public Pending Add(ProposalRequest request, in ClientProposal client)
    {
        // A client repeats a write only after it has given up the earlier call.
        if (ofClients.GetValueOrDefault(client.Id) is { } earlier)
        {
            Conclude(earlier, RaftErrorCode.DeadlineExceeded);
        }

        Pending pending = new()
        {
            Kind = client.Kind,
            Payload = request.Payload,
            Request = request,
            IsOfClient = true,
            Id = client.Id,
            Body = request.Seal(client.Kind, client.Id, client.Floor),
        };
        ofClients[client.Id] = pending;
        request.Pending = pending;
        queue.Hold(pending);
        return pending;
    }

    /// <summary>
    /// Gives the next waiting proposal its id and the header of its entry, and returns it. While there is no session,
    /// it returns the proposal that opens one. It returns null if nothing waits, or the session has too many writes in
    /// flight, or the session is still being opened.
    /// </summary>
    public Pending? Next()
    {
        if (Session == 0)
        {
            return queue.Count > 0 ? opening.Begin() : null;
        }
        if (queue.Take(numbered) is not { } pending)
        {
            return null;
        }
        pending.Id = new ProposalId(Session, numbered.Add(pending));
        pending.Body = pending.Request!.Seal(pending.Kind, pending.Id, numbered.Floor);
        return pending;
    }

    /// <summary>
    /// Returns whether this process waits for the entry with this header, which opens its own session or that of a
    /// client.
    /// </summary>
    public bool Opens(in EnvelopeHeader header) => opening.IsOurs(header) || ofClients.ContainsKey(header.Id);

    /// <summary>
    /// Takes the outcome of an applied entry that opens a session, and starts to use that session if this process was
    /// waiting for it.
    /// </summary>
    public void Opened(in LocalOutcome outcome)
    {
        if (opening.Opened(outcome) is { } entry)
        {
            forwarder.Forget(entry, PendingState.Settled);
        }
    }

    /// <summary>
    /// Returns the proposals that must be looked up in a snapshot's session table, because the snapshot replaces
    /// entries that were not applied here.
    /// </summary>
    public SessionInquiry Inquire()
    {
        List<ProposalId> ids = new();
        for (long number = numbered.Floor; number < numbered.Next; number++)
        {
            if (numbered.Find(number) is { } pending)
            {
                ids.AddRange(Enumerable.Range(0, pending.Count).Select(part => IdOf(pending.Id, part)));
            }
        }

        // A client's request to open a session is not looked up. It is retried, and opens another session.
        ids.AddRange(ofClients.Keys.Where(static id => id.Session != 0));
        return new SessionInquiry(ids, opening.Owner);
    }

    /// <summary>
    /// Starts to use a session that an installed snapshot contains, if it is still the one that this process is
    /// opening.
    /// </summary>
    public void Found(SessionInquiry inquiry, long session)
    {
        if (opening.Owner == inquiry.Opening)
        {
            forwarder.Forget(opening.Found(session), PendingState.Settled);
        }
    }

    /// <summary>Fails a request as <c>NotApplied</c> before it was added.</summary>
    public void Refuse(ProposalRequest request, RaftErrorCode code) =>
        Complete(new ProposalCompletion(request, default, code, WriteOutcome.NotApplied, default), null);

    /// <summary>
    /// Gives the callers that still wait for a proposal their result or their error. The proposal is kept until its
    /// outcome is final (rule P1).
    /// </summary>
    /// <remarks>
    /// If a shared entry was applied, <paramref name="parts"/> has the outcome of each of its writes.
    /// </remarks>
    public void Complete(
        Pending pending,
        RaftErrorCode error,
        WriteOutcome known,
        in ProposalResult result,
        PartOutcome[]? parts = null
    )
    {
        if (pending.Request is { } request)
        {
            request.Pending = null;
            pending.Request = null;
            Complete(new ProposalCompletion(request, pending.Id, error, known, result), parts);
        }
    }

    /// <summary>
    /// Completes one of several callers of a shared entry, which has stopped waiting. If no attempt is open, its write
    /// is withdrawn, so the caller can be told <c>NotApplied</c> (rule P3). The other writes keep their sequences, and
    /// so their order.
    /// </summary>
    public void Leave(Pending pending, int part)
    {
        ProposalRequest request = pending.Request!;
        request.Shared!.Leave(part);
        bool withdraws = pending.NoOpenAttempt;
        WriteOutcome known = withdraws ? WriteOutcome.NotApplied : WriteOutcome.Unknown;
        completions.Add(
            new(request, IdOf(pending.Id, part), RaftErrorCode.DeadlineExceeded, known, default) { Part = part }
        );
        if (withdraws)
        {
            // The body gets a new checksum below, which would hide any damage.
            pending.ThrowIfDamaged();
            request.Withdraw(part);
            if (!pending.Body.IsEmpty)
            {
                pending.Body = request.Seal(pending.Kind, pending.Id, numbered.Floor);
            }
        }
    }

    /// <summary>Forgets a proposal whose outcome is final, which frees its sequences and its bytes.</summary>
    public void Settle(Pending pending)
    {
        forwarder.Forget(pending, PendingState.Settled);
        queue.Release(pending);
        if (pending.IsOfClient)
        {
            ofClients.Remove(pending.Id);
        }
        else
        {
            numbered.Settle(pending, pending.Id.Sequence);
        }
    }

    /// <summary>
    /// Fails the callers of a proposal with an error. If no attempt to get it into the log can still be applied, they
    /// are told <c>NotApplied</c>, and the proposal is settled so that it is never sent again. Otherwise they are told
    /// <c>Unknown</c> (rule P3).
    /// </summary>
    public void Conclude(Pending pending, RaftErrorCode code)
    {
        bool certain = pending.NoOpenAttempt;
        Complete(pending, code, certain ? WriteOutcome.NotApplied : WriteOutcome.Unknown, default);
        if (pending.State == PendingState.Waiting)
        {
            pending.State = PendingState.Settled;
            queue.Release(pending);
        }
        else if (pending.NoOpenAttempt || pending.IsOfClient)
        {
            Settle(pending);
        }
    }

    /// <summary>
    /// Queues the unsettled writes whose callers still wait for a new session, because this process's session has
    /// ended.
    /// </summary>
    /// <remarks>
    /// The writes get new ids, and yet none can be applied twice (rule P1). Each write that the old session did apply
    /// came earlier in the log, and is already completed. Each later copy with an old id is refused by every replica.
    /// </remarks>
    public void RestartSession()
    {
        // Each body will get a new checksum, which would hide any damage. Check all of them before the first one moves,
        // so that a failure still finds every caller.
        for (long number = numbered.Floor; number < numbered.Next; number++)
        {
            numbered.Find(number)?.ThrowIfDamaged();
        }

        opening.End();
        drained.Clear();
        numbered.DrainTo(drained);
        foreach (Pending pending in drained)
        {
            forwarder.Forget(pending, PendingState.Settled);
            if (pending.Request is { } request)
            {
                pending.Request = null;
                queue.Restart(Begin(pending.Kind, pending.Payload, request));
            }
            else
            {
                queue.Release(pending);
            }
        }
    }

    /// <summary>
    /// Calls an action for each proposal that has its id, including the one that opens the session. The arguments are
    /// passed apart from the action, so that frequent calls allocate no closure.
    /// </summary>
    public void ForEachNumbered<T>(T arguments, Action<T, Pending> act)
    {
        for (long number = numbered.Floor; number < numbered.Next; number++)
        {
            if (numbered.Find(number) is { } pending)
            {
                act(arguments, pending);
            }
        }

        if (opening.Pending is { } entry)
        {
            act(arguments, entry);
        }

        // The action may remove proposals, which a dictionary allows during an enumeration. It never adds one.
        foreach (Pending pending in ofClients.Values)
        {
            act(arguments, pending);
        }
    }

    /// <summary>
    /// Calls an action for each proposal that still waits for its sequence number in this process's session.
    /// </summary>
    public void ForEachWaiting<T>(T arguments, Action<T, Pending> act) => queue.ForEach(arguments, act);

    private static ProposalId IdOf(ProposalId first, int part) => first with { Sequence = first.Sequence + part };

    private void Complete(in ProposalCompletion first, PartOutcome[]? parts)
    {
        if (first.Request.Shared is not { } shared)
        {
            completions.Add(first);
            return;
        }

        for (int part = 0; part < shared.Count; part++)
        {
            if (!shared.HasLeft(part))
            {
                ProposalResult own = parts is null
                    ? first.Result
                    : first.Result with
                    {
                        Outcome = parts[part].Outcome,
                        Result = parts[part].Result,
                    };
                completions.Add(first with { Part = part, Id = IdOf(first.Id, part), Result = own });
            }
        }
    }

    private static Pending Begin(EntryKind kind, ReadOnlyMemory<byte> payload, ProposalRequest request)
    {
        Pending pending = new()
        {
            Kind = kind,
            Payload = payload,
            Request = request,
            Count = request.Count,
        };
        request.Pending = pending;
        return pending;
    }
}
