using Loom.Raft.Model;
using Loom.Raft.Replica;

namespace Loom.Raft.Proposals;

/// <summary>
/// A caller's wish to have a payload applied. The driver makes it, hands it over in <see cref="ProposalRequested"/> and
/// never touches it until its completion. Until the loop takes it, further writes may join it (P7).
/// </summary>
/// <param name="payload">The application's bytes; not changed by anyone from now on.</param>
/// <param name="deadline">Absolute, ns: then the caller learns NotApplied or Unknown (P3).</param>
/// <param name="isReserved">It may use the reserve when queues are full (S6): deletes, compactions, revocations, membership.</param>
/// <param name="caller">The driver's own (a completion source); never read in here.</param>
internal sealed class ProposalRequest(
    ReadOnlyMemory<byte> payload,
    long deadline,
    bool isReserved = false,
    object? caller = null
)
{
    private ProposalBody unsealed;

    /// <summary>The first envelope is written into <paramref name="body"/> itself.</summary>
    public ProposalRequest(ProposalBody body, long deadline, bool isReserved, object? caller)
        : this(body.Payload, deadline, isReserved, caller) => unsealed = body;

    public ReadOnlyMemory<byte> Payload { get; private set; } = payload;

    public long Deadline { get; } = deadline;

    public bool IsReserved { get; } = isReserved;

    public object? Caller { get; } = caller;

    /// <summary>Null: the write takes the next place in the session of this process.</summary>
    public ClientProposal? Client { get; init; }

    /// <summary>The <see cref="ProposalBody.History"/>, until the request has an envelope.</summary>
    public int? History => unsealed.History;

    /// <summary>When the caller asked, in ns. Only for reports.</summary>
    public long Began { get; init; }

    /// <summary>When it first left for a leader elsewhere, in ns; 0: never. Only for reports.</summary>
    public long FirstSent { get; set; }

    /// <summary>Further writes may join it. No outcome of these may wait for data, because an entry cannot pause in the middle.</summary>
    public bool MayShare { get; init; }

    /// <summary>Null: it has one write.</summary>
    public SharedWrites? Shared { get; private set; }

    /// <summary>Its writes.</summary>
    public int Count => Shared?.Count ?? 1;

    /// <summary>Before the loop has it: adds a write. Returns its number, from 1 on; 0: it does not fit here.</summary>
    public int Join(ReadOnlySpan<byte> write, bool reserved, int? history, object? writer, long began)
    {
        if (!MayShare || reserved != IsReserved || history != History)
        {
            return 0;
        }

        if (Shared is null)
        {
            Shared = new();
            _ = Shared.TryAdd(Payload.Span, Caller, Began);
        }

        return Shared.TryAdd(write, writer, began) ? Shared.Count - 1 : 0;
    }

    /// <summary>The loop has it: no further write joins.</summary>
    internal void Close()
    {
        if (Shared is not null)
        {
            unsealed = Shared.Close() with { History = History };
            Payload = unsealed.Payload;
        }
    }

    /// <summary>The next envelope leaves this write out. The bytes are copied, because a message may hold the earlier body.</summary>
    internal void Withdraw(int part)
    {
        unsealed = new(Payload.Span) { History = History };
        EntryParts.Withdraw(unsealed.Bytes.AsSpan(Envelope.HeaderBytes), part);
        Payload = unsealed.Payload;
    }

    /// <summary>The proposer's record of it, so that abandoning needs no search.</summary>
    internal Pending? Pending { get; set; }

    /// <summary>The body of its entry. For another id it is a copy, because logs may hold the earlier body.</summary>
    internal byte[] Seal(EntryKind kind, ProposalId id, long floor)
    {
        ProposalBody body = unsealed.Bytes is null ? new(Payload.Span) : unsealed;
        unsealed = default;
        return Envelope.Seal(kind, id, floor, body, Count);
    }
}

/// <summary>How a proposal ended for its caller.</summary>
/// <param name="Request">Which one.</param>
/// <param name="Id">Its id, if it got one; with <see cref="WriteOutcome.Unknown"/> it makes a retry safe.</param>
/// <param name="Error">0: applied here, and <paramref name="Result"/> holds.</param>
/// <param name="Known">With an error: what is known of the write (P3).</param>
/// <param name="Result">Index, outcome, the machine's response.</param>
internal readonly record struct ProposalCompletion(
    ProposalRequest Request,
    ProposalId Id,
    RaftErrorCode Error,
    WriteOutcome Known,
    ProposalResult Result
)
{
    /// <summary>Which write of the request.</summary>
    public int Part { get; init; }

    public object? Caller => Request.Shared is { } shared ? shared[Part].Caller : Request.Caller;

    /// <inheritdoc cref="ProposalRequest.Began"/>
    public long Began => Request.Shared is { } shared ? shared[Part].Began : Request.Began;

    public bool Succeeded => Error == 0;
}
