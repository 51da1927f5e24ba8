using Loom.Raft.Model;

namespace Loom.Raft.Proposals;

/// <summary>
/// Every proposal of this process that is not settled: those that wait for a number, those that have one, those of
/// clients, and the entry that opens the session. A proposal ends here: its caller gets the result, and its number is settled.
/// </summary>
/// <param name="options">Settings and bounds.</param>
/// <param name="forwarder">Follows the attempts of each proposal until it is settled.</param>
/// <param name="completions">Where results for callers go.</param>
/// <param name="firstNonce">Random.</param>
internal sealed class UnsettledProposals(
    ReplicaOptions options,
    Forwarder forwarder,
    List<ProposalCompletion> completions,
    ulong firstNonce
)
{
    /// <summary>Sequences in flight per session (P1).</summary>
    private const int Window = 1024;

    private readonly PendingProposals numbered = new(Window);
    private readonly ProposalQueue queue = new(options);
    private readonly SessionOpening opening = new(options, firstNonce);
    private readonly List<Pending> drained = [];
    private readonly Dictionary<ProposalId, Pending> ofClients = [];

    /// <summary>The session of this process, or 0.</summary>
    public long Session => opening.Session;

    public long Count => queue.Count + (numbered.Next - numbered.Floor) + ofClients.Count;

    /// <summary>The proposal that has been on its way for the longest time, roughly. It is null if none is on its way.</summary>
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

    /// <summary>The unsettled proposal with this id, or null.</summary>
    public Pending? Find(ProposalId id) =>
        Session != 0 && id.Session == Session ? numbered.Find(id.Sequence) : ofClients.GetValueOrDefault(id);

    public bool IsFull(ProposalRequest request) => queue.IsFull(request, ofClients.Count);

    public void Add(ProposalRequest request)
    {
        Pending pending = Begin(EntryKind.Command, request.Payload, request);
        queue.Enqueue(pending);
    }

    /// <summary>A write that has its id from a client, so it is ready for the leader (P6).</summary>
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
        request.Pending = ofClients[client.Id] = pending;
        queue.Hold(pending);
        return pending;
    }

    /// <summary>
    /// The next proposal for the leader, with its number, as far as the window allows. Without a session, it is the
    /// entry that opens one. Null: none may go now.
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

    /// <summary>The entry opens a session that this process waits for: its own, or that of a client.</summary>
    public bool Opens(in EnvelopeHeader header) => opening.IsOurs(header) || ofClients.ContainsKey(header.Id);

    /// <summary>An entry that opens a session was applied here; perhaps this process waits for it.</summary>
    public void Opened(in LocalOutcome outcome)
    {
        if (opening.Opened(outcome) is { } entry)
        {
            forwarder.Forget(entry, PendingState.Settled);
        }
    }

    /// <summary>What to ask a state that takes the place of entries which were not applied here.</summary>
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

        // An opening of a client is not asked for. It is sent again, and opens another session.
        ids.AddRange(ofClients.Keys.Where(static id => id.Session != 0));
        return new SessionInquiry(ids, opening.Owner);
    }

    /// <summary>The session that was on its way at the inquiry is open in the state.</summary>
    public void Found(SessionInquiry inquiry, long session)
    {
        if (opening.Owner == inquiry.Opening)
        {
            forwarder.Forget(opening.Found(session), PendingState.Settled);
        }
    }

    /// <summary>Refuses a request that is in no list yet.</summary>
    public void Refuse(ProposalRequest request, RaftErrorCode code) =>
        Complete(new ProposalCompletion(request, default, code, WriteOutcome.NotApplied, default), null);

    /// <summary>Gives the callers that still wait their results. The proposal stays until it is settled (P1).</summary>
    /// <remarks>If a shared entry was applied, <paramref name="parts"/> has what each of its writes did.</remarks>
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
    /// One of several callers of a shared entry stops waiting. If no attempt is open, its write is withdrawn, and so not
    /// applied (P3). The others keep their numbers, and so their order.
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
            request.Withdraw(part);
            pending.Body = pending.Body.IsEmpty ? default : request.Seal(pending.Kind, pending.Id, numbered.Floor);
        }
    }

    /// <summary>The outcome of this number is known for good.</summary>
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
    /// The caller stops waiting. NotApplied only if no attempt is open (P3); then the sequence is settled: it will not
    /// be sent again.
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
    /// Our session ended at an entry that we applied just now. Everything of it that was applied came earlier in the
    /// log and was completed;
    /// everything that comes later is refused on every replica. So what is unsettled was not applied and never will be
    /// under its old id:
    /// it starts again under a new session, without a chance of applying twice (P1).
    /// </summary>
    public void RestartSession()
    {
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
    /// Calls for everything that has its id: proposals and the entry that opens the session. The arguments come apart
    /// from the function, so that frequent walks allocate nothing.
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

        // A dictionary allows removals during a walk, and the function adds nothing.
        foreach (Pending pending in ofClients.Values)
        {
            act(arguments, pending);
        }
    }

    /// <summary>Calls for everything that waits for a number.</summary>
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
