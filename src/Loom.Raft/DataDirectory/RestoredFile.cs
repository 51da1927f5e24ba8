using System.Buffers.Binary;
using System.IO.Hashing;
using Loom.Raft.Log;
using Loom.Raft.Model;
using Loom.Raft.Platform;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// The file DIRECTORY/restored, which says from which backup a directory was restored, and which cluster it is to form.
/// A restore writes it first, marked as unfinished, and again when all other files are complete.
/// <code>
/// u32 magic "LMRS" | u16 version = 3 | u16 state (1: unfinished, 2: whole) | u32 CRC-32C of all but itself
/// u8 RestoreKind | u64 member id | u64 incarnation | 32 bytes SHA-256 of the backup | i64 variant
/// i64 index | i64 term | i64 cluster time | bytes of ConfigurationCodec: the members as listed
/// (all integers are little-endian)
/// </code>
/// </summary>
/// <param name="Member">The id of the member that owns the directory.</param>
/// <param name="Incarnation">The random number that identifies the directory.</param>
/// <param name="Hash">The SHA-256 hash of the backup.</param>
/// <param name="Variant">A number from the application, for anything besides the backup that the restored state depends
/// on.</param>
/// <param name="Start">The last entry that the restored state contains. The log starts after it.</param>
/// <param name="List">The members as they were listed, without incarnations.</param>
internal sealed record RestoredFile(
    MemberId Member,
    ulong Incarnation,
    ReadOnlyMemory<byte> Hash,
    long Variant,
    LogStart Start,
    Configuration List
)
{
    public const string FileName = "restored";
    public const int HashBytes = 32;
    private const ushort Unfinished = 1;
    private const ushort Whole = 2;
    private const int MaxBytes = 1024 * 1024;

    // "LMRS"
    private static readonly SmallFileFormat Format = new(
        0x53524D4C,
        version: 3,
        "This directory cannot say what it was restored from: remove what is in it, and restore it again."
    );

    /// <summary>Whether the cluster will be a copy of the one that made the backup.</summary>
    public RestoreKind Kind { get; init; }

    /// <summary>
    /// A number that identifies the restored state, and is never zero. All members that form the cluster must have the
    /// same one.
    /// </summary>
    public ulong Origin
    {
        get
        {
            Span<byte> bytes = stackalloc byte[HashBytes + 8];
            Hash.Span.CopyTo(bytes);
            BinaryPrimitives.WriteInt64LittleEndian(bytes[HashBytes..], Variant);
            return RestoreOrigin.Of(XxHash64.HashToUInt64(bytes), Kind);
        }
    }

    /// <summary>
    /// Reads the file DIRECTORY/restored, which says from which backup a data directory was restored. Returns null if
    /// the directory was not restored.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen: the restore did not finish, or the file has another
    /// format.</exception>
    /// <exception cref="CorruptionException">The file is damaged.</exception>
    public static RestoredFile? Read(IFileSystem files, string directory) =>
        Read(files, directory, out bool isWhole) is not { } restored ? null
        : isWhole ? restored
        : throw Incomplete(directory);

    /// <summary>
    /// Reads the file DIRECTORY/restored even if the restore did not finish, which <paramref name="isWhole"/> reports.
    /// Returns null if the directory was not restored.
    /// </summary>
    public static RestoredFile? Read(IFileSystem files, string directory, out bool isWhole)
    {
        string path = $"{directory}/{FileName}";
        byte[]? bytes = SmallFile.Read(files, path, MaxBytes);
        RestoredFile? restored = bytes is null ? null : Format.Open(path, bytes, Decode);
        isWhole = bytes is not null && SmallFileFormat.ExtraOf(bytes) == Whole;
        return restored;
    }

    /// <summary>
    /// Reads the file DIRECTORY/restored of a data directory whose cluster has not formed, and checks that the restore
    /// finished and matches the identity. Returns null if the directory was not restored.
    /// </summary>
    /// <exception cref="RaftException">The file is missing, damaged, unfinished, or belongs to another
    /// directory.</exception>
    public static RestoredFile? Require(IFileSystem files, string directory, MemberIdentity? identity)
    {
        string path = $"{directory}/{FileName}";
        RestoredFile? restored = Read(files, directory);
        if (identity is null)
        {
            return restored is null ? null : throw Incomplete(directory);
        }
        if (restored is null)
        {
            return identity.Origin == 0 ? null : throw Format.Damage(path, 0, "it is missing");
        }
        bool ours =
            restored.Origin == identity.Origin
            && restored.Member == identity.Id
            && restored.Incarnation == identity.Incarnation;
        return ours
            ? restored
            : throw Format.Damage(path, SmallFileFormat.HeadBytes, "it was made in another directory");
    }

    /// <summary>
    /// Writes the file DIRECTORY/restored atomically and durably. <paramref name="whole"/> says whether the restore has
    /// finished. A crash leaves either the old file or the new one.
    /// </summary>
    public void Write(IFileSystem files, string directory, bool whole)
    {
        WireWriter writer = new();
        writer.Byte((byte)Kind);
        writer.UInt64(Member.Value);
        writer.UInt64(Incarnation);
        Hash.Span.CopyTo(writer.Reserve(HashBytes));
        writer.Int64(Variant);
        writer.Int64(Start.Index);
        writer.Int64(Start.Term);
        writer.Int64(Start.ClusterTime);
        writer.Bytes(ConfigurationCodec.Encode(List));
        SmallFile.Replace(files, directory, FileName, Format.Seal(writer.Written, whole ? Whole : Unfinished));
    }

    private static RestoredFile Decode(ref WireReader reader)
    {
        RestoreKind kind = (RestoreKind)reader.Byte();
        return new(
            new MemberId(reader.UInt64()),
            reader.UInt64(),
            reader.Take(HashBytes).ToArray(),
            reader.Int64(),
            new LogStart(reader.Int64(), reader.Int64(), reader.Int64()),
            ConfigurationCodec.Decode(reader.TakeRest())
        )
        {
            Kind = kind,
        };
    }

    private static RaftException Incomplete(string directory) =>
        RaftException.CannotOpen(
            $"The restore into {directory} did not finish, so what is there is not the state of the backup. Nothing needs to be removed: restore it again."
        );
}
