using Loom.Raft.Model;
using Loom.Raft.Replica;

namespace Loom.Raft.Proposals;

/// <summary>A caller's request to have a payload applied.</summary>
/// <remarks>
/// The driver creates it, passes it to the replica in a <see cref="ProposalRequested"/> event, and leaves it alone
/// until its completion. There is one exception: until the loop takes the request, further writes may join it and share
/// its entry (rule P7).
/// </remarks>
/// <param name="payload">The application's bytes. They must not change from now on.</param>
/// <param name="deadline">The time at which the caller is told <c>NotApplied</c> or <c>Unknown</c> if it has no result
/// yet, in ns (rule P3).</param>
/// <param name="isReserved">True if the request may use the reserve of a full queue, as deletes, compactions,
/// revocations and changes of members do (rule S6).</param>
/// <param name="caller">The driver's object for the caller, such as a completion source. The replica only passes it
/// back.</param>
internal sealed class ProposalRequest(
    ReadOnlyMemory<byte> payload,
    long deadline,
    bool isReserved = false,
    object? caller = null
)
{
    private ProposalBody unsealed;

    /// <summary>
    /// Creates a request to apply a payload that has room for the entry's header in front. The first header is written
    /// into <paramref name="body"/> itself, which saves a copy.
    /// </summary>
    public ProposalRequest(ProposalBody body, long deadline, bool isReserved, object? caller)
        : this(body.Payload, deadline, isReserved, caller) => unsealed = body;

    public ReadOnlyMemory<byte> Payload { get; private set; } = payload;

    public long Deadline { get; } = deadline;

    public bool IsReserved { get; } = isReserved;

    public object? Caller { get; } = caller;

    /// <summary>
    /// The id that a remote client has given the write, or null if the write gets the next sequence of this process's
    /// session.
    /// </summary>
    public ClientProposal? Client { get; init; }

    /// <summary>The time at which the caller asked, in ns. Only reports use it.</summary>
    public long Began { get; init; }

    /// <summary>
    /// The time at which the request was first sent to a remote leader, in ns, or 0 if it never was. Only reports use
    /// it.
    /// </summary>
    public long FirstSent { get; set; }

    /// <summary>
    /// True if further writes may join this request, and so share its log entry. No such write may need a stored value
    /// for its outcome, because the applier cannot pause in the middle of an entry to wait for data.
    /// </summary>
    public bool MayShare { get; init; }

    /// <summary>The writes that share this request, or null if no other write has tried to join.</summary>
    public SharedWrites? Shared { get; private set; }

    /// <summary>The number of writes in this request.</summary>
    public int Count => Shared?.Count ?? 1;

    /// <summary>
    /// Adds another caller's write to this request, so that both share one log entry. It may be called only before the
    /// loop has taken the request.
    /// </summary>
    /// <returns>The position of the write in the request, from 1 on, or 0 if the write cannot join.</returns>
    public int Join(ReadOnlySpan<byte> write, bool reserved, object? writer, long began)
    {
        if (!MayShare || reserved != IsReserved)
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

    /// <summary>
    /// Combines the writes that share this request into the final payload, when the loop takes the request. No write
    /// may join after that.
    /// </summary>
    internal void Close()
    {
        if (Shared is not null)
        {
            unsealed = Shared.Close();
            Payload = unsealed.Payload;
        }
    }

    /// <summary>
    /// Marks the write at position <paramref name="part"/> of a shared request as withdrawn, so that the next body for
    /// its entry leaves it out. The bytes are copied, because a message may still hold the earlier body.
    /// </summary>
    internal void Withdraw(int part)
    {
        unsealed = new(Payload.Span);
        EntryParts.Withdraw(unsealed.Bytes.AsSpan(Envelope.HeaderBytes), part);
        Payload = unsealed.Payload;
    }

    /// <summary>The proposer's record of this request, so that a caller can abandon it without a search.</summary>
    internal Pending? Pending { get; set; }

    /// <summary>
    /// Returns the body of the request's entry, which is a header with this id and then the payload. A second call
    /// works on a copy, because logs may hold the earlier body.
    /// </summary>
    internal byte[] Seal(EntryKind kind, ProposalId id, long floor)
    {
        ProposalBody body = unsealed.Bytes is null ? new(Payload.Span) : unsealed;
        unsealed = default;
        return Envelope.Seal(kind, id, floor, body, Count);
    }
}

/// <summary>Tells a caller how its proposal has ended.</summary>
/// <param name="Request">The caller's request.</param>
/// <param name="Id">The proposal's id, if it got one. After <see cref="WriteOutcome.Unknown"/>, the id makes a retry
/// safe.</param>
/// <param name="Error">The error, or 0 if the write was applied here and <paramref name="Result"/> is valid.</param>
/// <param name="Known">After an error, says whether the write is certainly not applied, or may be (rule P3).</param>
/// <param name="Result">The index of the entry, the outcome, and the state machine's response.</param>
internal readonly record struct ProposalCompletion(
    ProposalRequest Request,
    ProposalId Id,
    RaftErrorCode Error,
    WriteOutcome Known,
    ProposalResult Result
)
{
    /// <summary>
    /// The position of the caller's write among those that share one request and one log entry, from 0 on.
    /// </summary>
    public int Part { get; init; }

    public object? Caller => Request.Shared is { } shared ? shared[Part].Caller : Request.Caller;

    /// <inheritdoc cref="ProposalRequest.Began"/>
    public long Began => Request.Shared is { } shared ? shared[Part].Began : Request.Began;

    public bool Succeeded => Error == 0;
}
