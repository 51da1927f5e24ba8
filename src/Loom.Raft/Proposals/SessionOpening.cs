using System.Buffers.Binary;
using Loom.Raft.Model;
using Loom.Raft.Sessions;

namespace Loom.Raft.Proposals;

/// <summary>Opens the session of this process, and opens another one when that has ended (rules P1 and P2).</summary>
/// <remarks>
/// A log entry opens a session, and the entry's index becomes the session's id. The process cannot know that index in
/// advance, so it recognizes its entry by a random nonce. A retry of the entry may open a second session, which is
/// never used and expires.
/// </remarks>
internal sealed class SessionOpening(ReplicaOptions options, ulong firstNonce)
{
    private ulong nonce = firstNonce;

    /// <summary>The id of the open session, or 0 if there is none.</summary>
    public long Session { get; private set; }

    /// <summary>
    /// The proposal that is to open this process's session for retry-safe writes, or null if none is under way.
    /// </summary>
    public Pending? Pending { get; private set; }

    /// <summary>Returns a new proposal that opens a session, or null if one is already under way.</summary>
    public Pending? Begin()
    {
        if (Pending is not null)
        {
            return null;
        }

        byte[] member = new byte[Envelope.OpenSessionPayloadBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(member, options.Id.Value);
        nonce = unchecked((nonce * 6364136223846793005UL) + 1442695040888963407UL);
        ProposalId id = new(0, (long)nonce);
        Pending = new Pending
        {
            Kind = EntryKind.OpenSession,
            Payload = member,
            Id = id,
            Body = Envelope.Encode(EntryKind.OpenSession, id, (long)options.Incarnation, member),
        };
        return Pending;
    }

    /// <summary>
    /// The values by which this process will recognize the session that it is opening, or null if it is opening none.
    /// </summary>
    public SessionOwner? Owner =>
        Pending is null ? null : new SessionOwner(options.Id, options.Incarnation, (ulong)Pending.Id.Sequence);

    /// <summary>
    /// Notes that the session being opened exists under this id, as an applied entry or a snapshot has shown. Returns
    /// the proposal that was to open the session, which can now be settled.
    /// </summary>
    public Pending Found(long session)
    {
        Pending ours = Pending!;
        Pending = null;
        Session = session;
        return ours;
    }

    /// <summary>
    /// Returns whether this header belongs to the entry that is to open this process's session, and that it waits for.
    /// </summary>
    public bool IsOurs(in EnvelopeHeader header) =>
        Pending is not null && header.Id == Pending.Id && (ulong)header.Floor == options.Incarnation;

    /// <summary>
    /// Takes the outcome of an applied opening entry. If this process was waiting for that entry, the session is now
    /// open, and the opening proposal is returned. Otherwise it returns null.
    /// </summary>
    public Pending? Opened(in LocalOutcome outcome)
    {
        if (Pending is null || outcome.Id != Pending.Id)
        {
            return null;
        }

        return Found(outcome.Index);
    }

    public void End() => Session = 0;
}
