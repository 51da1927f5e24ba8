using System.Buffers.Binary;
using System.Security.Cryptography;
using Loom.Raft.Options;

namespace Loom.Raft.Model;

/// <summary>
/// The body of the first entry of a term. It brings into the log what <see cref="Lineage"/> needs, and apply cannot know.
/// <code>
/// u64 process │ i64 started at │ u64 token proof
/// </code>
/// </summary>
/// <param name="Process">See <see cref="LeaderTerm.Process"/>.</param>
/// <param name="StartedAt">When that process opened its state, in ms since 1970 by its own clock.</param>
/// <param name="TokenProof">Of the cluster's token.</param>
internal readonly record struct LeaderNote(ulong Process, long StartedAt, ulong TokenProof)
{
    private const int Bytes = 24;

    /// <summary>The hash of the token admits an observer, and a backup must not give it away. So it is hashed again.</summary>
    /// <remarks>The default token is no secret. So a member without secrets does not load OpenSSL.</remarks>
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

    /// <summary>Zeros where the entry has no note, as under a leader that a test steps.</summary>
    public static LeaderNote Of(in Entry entry)
    {
        WireReader reader = new(entry.Body.Span);
        return entry is { Kind: EntryKind.NoOp, Body.Length: Bytes }
            ? new(reader.UInt64(), reader.Int64(), reader.UInt64())
            : default;
    }

    public byte[] Encode()
    {
        WireWriter writer = new(Bytes);
        writer.UInt64(Process);
        writer.Int64(StartedAt);
        writer.UInt64(TokenProof);
        return writer.Written.ToArray();
    }
}
