using System.Buffers.Binary;
using System.Security.Cryptography;
using Loom.Raft.Options;

namespace Loom.Raft.Model;

/// <summary>
/// The body of the first entry of a term. It writes to the log the facts about the leader's process that
/// <see cref="Lineage"/> needs, because applying an entry may depend on nothing but the log.
/// </summary>
/// <remarks><code>
/// u64 process │ u64 token proof
/// </code></remarks>
/// <param name="Process">The random number of the leader's process (<see cref="LeaderTerm.Process"/>).</param>
/// <param name="TokenProof">The result of <see cref="ProofOf"/> for the cluster's token.</param>
internal readonly record struct LeaderNote(ulong Process, ulong TokenProof)
{
    private const int Bytes = 16;

    /// <summary>
    /// Returns a value by which a token can be recognized without revealing its hash. That hash is enough to be
    /// admitted as an observer, and a backup must not leak it, so it is hashed again with SHA-256.
    /// </summary>
    /// <remarks>
    /// The default token is no secret, and is not hashed again. So a member without secrets does not load OpenSSL.
    /// </remarks>
    public static ulong ProofOf(ulong tokenHash)
    {
        if (tokenHash == InitialConfiguration.TokenHash(RaftOptionTable.ClusterToken.Default))
        {
            return tokenHash;
        }

        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, tokenHash);
        return BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(bytes));
    }

    /// <summary>
    /// Returns the facts about the leader's process that the first entry of a term holds, or a note of zeros if the
    /// entry has none, as under a leader that a test drives.
    /// </summary>
    public static LeaderNote Of(in Entry entry)
    {
        WireReader reader = new(entry.Body.Span);
        return entry is { Kind: EntryKind.NoOp, Body.Length: Bytes } ? new(reader.UInt64(), reader.UInt64()) : default;
    }

    public byte[] Encode()
    {
        WireWriter writer = new(Bytes);
        writer.UInt64(Process);
        writer.UInt64(TokenProof);
        return writer.Written.ToArray();
    }
}
