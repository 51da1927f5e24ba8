using System.Buffers.Binary;
using Loom.Raft.Model;
using Loom.Raft.Sessions;

namespace Loom.Raft.Replica;

/// <summary>
/// Encodes what the applier must save beside the state machine's own state: the sessions, the apply hash, the cluster
/// time and the lineage. Checkpoints and snapshots carry these bytes as the opaque section of a
/// <see cref="StatePosition"/>.
/// </summary>
/// <remarks>
/// <code>
/// u8 version = 1 | u128 apply hash (rule S5) | i64 cluster time (rule T5) | lineage (rule H1)
/// session table (SessionTableCodec), to the end
/// all integers little-endian
/// </code>
/// <para>The code that stores the section verifies its bytes. Decoding checks only whether the values make
/// sense.</para>
/// </remarks>
internal static class AppliedSection
{
    private const byte Version = 1;
    private const int HeaderBytes = 1 + 16 + 8;

    public static byte[] Encode(UInt128 applyHash, long clusterTime, SessionTable sessions, Lineage? lineage = null)
    {
        WireWriter writer = new();
        writer.Byte(Version);
        BinaryPrimitives.WriteUInt128LittleEndian(writer.Reserve(16), applyHash);
        writer.Int64(clusterTime);
        (lineage ?? Lineage.Empty).Encode(writer);
        return [.. writer.Written, .. sessions.Serialize()];
    }

    /// <summary>
    /// Decodes the bytes that the applier has saved beside a checkpoint or a snapshot. It replaces the content of
    /// <paramref name="sessions"/> with the saved table, and returns the saved rolling hash and cluster time.
    /// </summary>
    /// <exception cref="RaftException">The code is Corruption if the bytes are no such section, and CannotOpen if a
    /// newer version wrote them (decision 0030).</exception>
    public static (UInt128 ApplyHash, long ClusterTime) Decode(
        ReadOnlySpan<byte> bytes,
        SessionTable sessions,
        out Lineage lineage
    )
    {
        if (bytes.Length < HeaderBytes)
        {
            throw Damaged($"it has {bytes.Length} bytes");
        }

        if (bytes[0] != Version)
        {
            throw OtherVersion.OfFormat("The table of sessions beside the state", bytes[0], Version);
        }

        long clusterTime = BinaryPrimitives.ReadInt64LittleEndian(bytes[17..]);
        if (clusterTime < 0)
        {
            throw Damaged($"its cluster time is {clusterTime}");
        }

        try
        {
            WireReader reader = new(bytes[HeaderBytes..]);
            lineage = Lineage.Decode(ref reader);
            sessions.Deserialize(reader.TakeRest());
        }
        catch (Exception error) when (error is FormatException or WireException)
        {
            throw Damaged(error.Message);
        }

        return (BinaryPrimitives.ReadUInt128LittleEndian(bytes[1..]), clusterTime);
    }

    /// <summary>Returns the history that a checkpoint or a snapshot of this cluster contains.</summary>
    /// <exception cref="RaftException">As for <see cref="Decode"/>.</exception>
    public static Lineage LineageOf(StatePosition at, ulong cluster)
    {
        _ = Decode(at.Section.Span, new SessionTable(), out Lineage lineage);
        return lineage with { Cluster = cluster, Index = at.Index };
    }

    private static RaftException Damaged(string what) =>
        RaftException.Corruption(
            $"the sessions beside the state cannot be read: {what}. Let this member take its state from another one: move its data directory away and start it again"
        );
}
