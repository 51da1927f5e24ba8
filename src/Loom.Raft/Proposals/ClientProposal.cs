using System.Buffers.Binary;
using Loom.Raft.Model;
using Loom.Raft.Sessions;

namespace Loom.Raft.Proposals;

/// <summary>
/// The id and the floor that a remote client has given to one of its writes. A client has its own session and numbers
/// its writes itself, so it can retry a write at any replica (rule P6). The values go into the <see cref="Envelope"/>
/// unchanged.
/// </summary>
internal readonly record struct ClientProposal
{
    /// <summary>
    /// The bound of a client's sequences. It is far below long.MaxValue, so that adding a window to it cannot overflow.
    /// </summary>
    private const long MaxSequence = 1L << 60;

    private ClientProposal(ProposalId id, long floor)
    {
        Id = id;
        Floor = floor;
    }

    /// <summary>
    /// The write's session and sequence. A request to open a session has session 0, and the owner's nonce as its
    /// sequence.
    /// </summary>
    public ProposalId Id { get; }

    /// <summary>
    /// The sequence number below which the client will retry none of its writes. A request to open a session has the
    /// owner's incarnation here.
    /// </summary>
    public long Floor { get; }

    public EntryKind Kind => Id.Session == 0 ? EntryKind.OpenSession : EntryKind.Command;

    /// <summary>
    /// Returns the proposal that opens a session for a client. Its payload is <see cref="OpeningPayload"/>.
    /// </summary>
    public static ClientProposal Opening(in SessionOwner owner) =>
        new(new ProposalId(0, (long)owner.Nonce), (long)owner.Incarnation);

    /// <summary>Returns the payload that opens a client's session, and charges it to an account.</summary>
    public static byte[] OpeningPayload(ulong account)
    {
        byte[] payload = new byte[Envelope.ClientSessionPayloadBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(payload.AsSpan(Envelope.OpenSessionPayloadBytes), account);
        return payload;
    }

    /// <summary>Returns the account in the payload of an entry that opens a session, or 0 if it names none.</summary>
    public static ulong AccountOf(ReadOnlySpan<byte> payload) =>
        payload.Length == Envelope.ClientSessionPayloadBytes
            ? BinaryPrimitives.ReadUInt64LittleEndian(payload[Envelope.OpenSessionPayloadBytes..])
            : 0;

    /// <summary>
    /// Returns the id of a remote client's write with this session, sequence number and floor (the sequence below which
    /// the client retries nothing), or null if these numbers are impossible in any session. They come from outside, and
    /// must not reach the log unchecked.
    /// </summary>
    public static ClientProposal? At(long session, long sequence, long floor) =>
        session > 0 && floor > 0 && floor <= sequence && sequence < MaxSequence && sequence - floor < OutcomeWindow.Size
            ? new(new ProposalId(session, sequence), floor)
            : null;
}
