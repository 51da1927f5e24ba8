using System.Buffers.Binary;
using System.Security.Cryptography;
using Loom.Raft;
using Loom.Raft.Proposals;
using Loom.Raft.Sessions;
using Loom.Store.Model;

namespace Loom.Store.Replica;

/// <summary>
/// One attempt of a client at a write in its own session (P6), and what this replica has learnt of it. The session's
/// owner is the hash of the client's secret. So a reader of the log or of a backup cannot use the session.
/// </summary>
internal sealed class ClientWrite
{
    private readonly SessionOwner owner;
    private readonly ClientProposal place;

    /// <exception cref="LoomException">InvalidRequest: no client has such a secret, or such numbers.</exception>
    public ClientWrite(ReadOnlySpan<byte> secret, long session, long sequence, long floor)
    {
        owner = OwnerOf(secret);
        place = ClientProposal.At(session, sequence, floor) ?? throw Invalid("the write has no place in its session");
    }

    /// <summary>How the log has decided this number, for all attempts on all replicas. Null: that is not known here.</summary>
    public Outcome? Settled { get; private set; }

    /// <summary>The session has ended, or is not this client's. No attempt of it applies any more.</summary>
    public bool HasNoSession { get; private set; }

    /// <exception cref="RaftException">It says what is known of this attempt alone.</exception>
    public async ValueTask<ProposalResult> ProposeAsync(IRaftNode node, ProposalBody body, bool isReserved)
    {
        if (node.OwnerOf(place.Id.Session) is null)
        {
            // A replica that is ahead of this one may have opened it.
            await node.ReadIndexAsync(CancellationToken.None).ConfigureAwait(false);
        }

        try
        {
            // No id is used twice, so the owner cannot change between this check and apply.
            ProposalResult result =
                node.OwnerOf(place.Id.Session) == owner
                    ? await node.ProposeAsync(body, isReserved, place).ConfigureAwait(false)
                    : throw new RaftException(RaftErrorCode.OutcomeLost, "The session of the client has ended.");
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

    /// <exception cref="LoomException">InvalidRequest: no client has such a secret.</exception>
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
