using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Loom.Platform;
using Loom.Raft.Model;
using Loom.Raft.Platform;
using Loom.Raft.Replica;

namespace Loom.Raft.Log;

/// <summary>
/// The content of the file raft/applied: the last entry that this member has applied, the rolling hash there, and the
/// build that computed it. A replay of the log must reach the same hash (rule L13).
/// <code>
/// 0 u32 magic "LMAP" | 4 u16 format = 1 | 6 u16 zero | 8 u32 CRC-32C of all other bytes | 12 u64 cluster id
/// 20 i64 index | 28 i64 term | 36 u128 hash | 52 u64 build id | 60 str writer | zeros to 256
/// </code>
/// </summary>
/// <remarks>
/// The hash covers all earlier entries, so the newest mark is enough. It is not a record of a segment, because an entry
/// is applied after its batch was flushed. Such a record would wait for the next write, and so miss the last ones.
/// </remarks>
/// <param name="ClusterId">The cluster whose log was applied.</param>
/// <param name="Index">The index of the last applied entry.</param>
/// <param name="Term">The term of that entry.</param>
/// <param name="Hash">The rolling hash up to that entry (rule S5).</param>
/// <param name="BuildId">Identifies the code that has applied the entries (<see cref="IStoredState.BuildId"/>).</param>
/// <param name="Writer">The versions of Loom and .NET, for messages.</param>
internal readonly record struct AppliedMark(
    ulong ClusterId,
    long Index,
    long Term,
    UInt128 Hash,
    ulong BuildId,
    string Writer
)
{
    public const string FileName = "applied";

    /// <summary>The size of the file. It is less than a sector, so a power cut leaves the old mark or the new one.</summary>
    public const int Bytes = 256;

    private const uint Magic = 0x50414D4C; // "LMAP"
    private const ushort Format = 1;
    private const int MaxWriterLength = 96;

    /// <summary>The <see cref="Writer"/> of this process. The runtime is part of it, because apply uses its arithmetic.</summary>
    public static string OwnWriter { get; } =
        Shorten($"Loom {NodeVersion.Text} on {RuntimeInformation.FrameworkDescription}");

    /// <summary>
    /// Reads the mark of a log. Returns null if there is none, as in a log of Loom 0.9, or if it is not intact. A start
    /// does without the mark, because it holds no data.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen: the file has another format.</exception>
    public static AppliedMark? Read(IFileSystem files, string directory, ulong clusterId)
    {
        string path = $"{directory}/{FileName}";
        if (!files.FileExists(path))
        {
            return null;
        }

        byte[] bytes = new byte[Bytes];
        try
        {
            using IFile file = files.Open(path, create: false);
            _ = file.Read(0, bytes);
        }
        catch (UnreadableException)
        {
            return null;
        }

        if (
            BinaryPrimitives.ReadUInt32LittleEndian(bytes) != Magic
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(8)) != Crc32C.OfHeader(bytes)
        )
        {
            return null;
        }

        ushort format = BinaryPrimitives.ReadUInt16LittleEndian(bytes.AsSpan(4));
        if (format != Format)
        {
            throw OtherVersion.OfFormat(path, format, Format);
        }

        WireReader reader = new(bytes.AsSpan(12));
        AppliedMark mark = new(
            reader.UInt64(),
            reader.Int64(),
            reader.Int64(),
            BinaryPrimitives.ReadUInt128LittleEndian(reader.Take(16)),
            reader.UInt64(),
            reader.ShortText()
        );
        return mark.ClusterId == clusterId ? mark : null;
    }

    /// <summary>Replaces the content of <paramref name="writer"/> with the bytes of the file.</summary>
    public void Encode(WireWriter writer)
    {
        writer.Clear();
        writer.UInt32(Magic);
        writer.UInt16(Format);
        writer.UInt16(0);
        writer.UInt32(0);
        writer.UInt64(ClusterId);
        writer.Int64(Index);
        writer.Int64(Term);
        BinaryPrimitives.WriteUInt128LittleEndian(writer.Reserve(16), Hash);
        writer.UInt64(BuildId);
        writer.ShortText(Writer);
        writer.Reserve(Bytes - writer.Length).Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(writer.Patch(8), Crc32C.OfHeader(writer.Written));
    }

    /// <summary>
    /// Returns whether a log holds the marked entry. It may not, because the log has dropped that entry since, or because
    /// the files were copied one after the other while the member ran.
    /// </summary>
    public bool IsIn(long baseIndex, long lastIndex, Func<long, long> termAt) =>
        Index > baseIndex && Index <= lastIndex && termAt(Index) == Term;

    /// <summary>Makes an applier fail at the marked entry, unless it has the marked hash there.</summary>
    /// <param name="applier">The applier, before it replays the log.</param>
    /// <param name="dataDirectory">The member's data directory, for the message.</param>
    public void Demand(Applier applier, string dataDirectory)
    {
        bool isSameVersion = Writer == OwnWriter;
        string writer = isSameVersion ? $"another build or an earlier run of {Writer}" : Writer;
        string lastResort = isSameVersion
            ? $" If the program has not changed, its earlier run has computed wrong data: to accept the replay, delete {dataDirectory}/raft/{FileName}."
            : "";
        applier.Expect(
            new StateMark(Index, Hash),
            $"The log in {dataDirectory} was written by {writer}. A replay by {OwnWriter} gives other data at entry {Index}, and could lose acknowledged writes. "
                + "So this member serves nothing. Its data is intact: use the build that wrote the log, and stop that in an orderly way before you upgrade. "
                + $"If other members are running, you can instead move the directory away, and this member copies their data.{lastResort}"
        );
    }

    private static string Shorten(string text) => text[..Math.Min(text.Length, MaxWriterLength)];
}
