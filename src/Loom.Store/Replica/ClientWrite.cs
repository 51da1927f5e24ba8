using System.Buffers.Binary;
using System.Security.Cryptography;
using Loom.Core.Model;
using Loom.Raft;
using Loom.Raft.Proposals;
using Loom.Raft.Sessions;
using Loom.Store.Model;

namespace Loom.Store.Replica;

/// <summary>
/// One attempt at a write that a client has numbered in its own session, and what this replica has learnt of its
/// outcome. The client may retry at any replica with the same numbers, and the write is still applied once (rule P6).
/// </summary>
/// <remarks>
/// The session's owner is the hash of a secret of the client. So reading the log or a backup is not enough to use the
/// session.
/// </remarks>
internal sealed class ClientWrite
{
    private readonly SessionOwner owner;
    private readonly ClientProposal place;

    /// <summary>
    /// Creates one attempt at a remote client's write, from the secret of the client's session and the numbers by which
    /// a retry of the write is recognized.
    /// </summary>
    /// <exception cref="LoomException">InvalidRequest, if the secret or the numbers are malformed.</exception>
    public ClientWrite(ReadOnlySpan<byte> secret, long session, long sequence, long floor)
    {
        owner = OwnerOf(secret);
        place = ClientProposal.At(session, sequence, floor) ?? throw Invalid("the write has no place in its session");
    }

    /// <summary>
    /// True if the client asks for the full <see cref="WorkBudget"/>, because the write has exceeded its first one.
    /// </summary>
    public bool IsLarge { get; init; }

    /// <summary>
    /// The outcome that the log has given this sequence number, which holds for all attempts at all replicas. It is
    /// null while this replica does not know the outcome.
    /// </summary>
    public Outcome? Settled { get; private set; }

    /// <summary>
    /// True if the session has ended or belongs to another client. No further attempt in it can be applied.
    /// </summary>
    public bool HasNoSession { get; private set; }

    /// <summary>
    /// Proposes the write under the client's numbers, after checking that the client owns the session.
    /// </summary>
    /// <exception cref="RaftException">This attempt has failed. That says nothing about the client's other
    /// attempts.</exception>
    public async ValueTask<ProposalResult> ProposeAsync(IRaftNode node, ProposalBody body, bool isReserved)
    {
        if (node.OwnerOf(place.Id.Session) is null)
        {
            // The session may have been opened at a replica that is ahead of this one, so catch up first.
            await node.ReadIndexAsync(CancellationToken.None).ConfigureAwait(false);
        }

        try
        {
            // Session ids are never reused, so the owner cannot change between this check and apply.
            if (node.OwnerOf(place.Id.Session) != owner)
            {
                throw new RaftException(RaftErrorCode.OutcomeLost, "The session of the client has ended.");
            }

            ProposalResult result = await node.ProposeAsync(body, isReserved, place).ConfigureAwait(false);
            Settled = result.Outcome;
            return result;
        }
        catch (RaftException ended)
            when (ended is { Code: RaftErrorCode.OutcomeLost, Outcome: WriteOutcome.NotApplied })
        {
            HasNoSession = true;
            throw;
        }
    }

    /// <summary>
    /// Returns the id under which the cluster knows the owner of a client's session. It is 128 bits of the SHA-256 of
    /// the client's secret.
    /// </summary>
    /// <exception cref="LoomException">InvalidRequest, if the secret has the wrong length.</exception>
    public static SessionOwner OwnerOf(ReadOnlySpan<byte> secret)
    {
        if (secret.Length != SessionLimits.SecretBytes)
        {
            throw Invalid($"the secret of a session must have {SessionLimits.SecretBytes} bytes");
        }

        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(secret, hash);
        return new SessionOwner(
            MemberId.None,
            BinaryPrimitives.ReadUInt64LittleEndian(hash),
            BinaryPrimitives.ReadUInt64LittleEndian(hash[8..])
        );
    }

    private static LoomException Invalid(string why) =>
        Refusals.ToException(new RequestError(LoomErrorCode.InvalidRequest, why));
}
