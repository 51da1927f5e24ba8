using Loom.Raft.Model;
using Loom.Raft.Sessions;

namespace Loom.Raft.Proposals;

/// <summary>
/// The place of a write in the session of a client (P6). The client numbers its writes itself, so it can repeat one at
/// any replica. The values are those of the envelope.
/// </summary>
internal readonly record struct ClientProposal
{
    /// <summary>Far below the end of the type, so that no sum in a window overflows.</summary>
    private const long MaxSequence = 1L << 60;

    private ClientProposal(ProposalId id, long floor) => (Id, Floor) = (id, floor);

    /// <summary>Of an opening: session 0, and the owner's nonce.</summary>
    public ProposalId Id { get; }

    /// <summary>Of an opening: the owner's incarnation.</summary>
    public long Floor { get; }

    public EntryKind Kind => Id.Session == 0 ? EntryKind.OpenSession : EntryKind.Command;

    /// <summary>Its payload is <see cref="Envelope.OpenSessionPayloadBytes"/> zeros: a client is no member.</summary>
    public static ClientProposal Opening(in SessionOwner owner) =>
        new(new ProposalId(0, (long)owner.Nonce), (long)owner.Incarnation);

    /// <summary>Null: no session has such a place. The numbers come from outside, and must not reach the log unchecked.</summary>
    public static ClientProposal? At(long session, long sequence, long floor) =>
        session > 0 && floor > 0 && floor <= sequence && sequence < MaxSequence && sequence - floor < OutcomeWindow.Size
            ? new(new ProposalId(session, sequence), floor)
            : null;
}
