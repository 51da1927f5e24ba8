using System.Buffers.Binary;
using Loom.Platform;
using Loom.Raft.Model;
using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>
/// The file raft/synced, which records how far the log is known to be flushed (the synced end). With it, recovery can
/// tell a log that has lost flushed records from one whose last write was torn (rule L4).
/// <code>
/// each slot, at 0 and at 4096:
/// 0 u32 magic "LMSE" | 4 u16 format = 2 | 6 u16 bytes of the outline | 8 u64 cluster id
/// 16 u64 member id | 24 u64 counter | 32 u64 segment | 40 u64 offset
/// 48 u32 CRC-32C of all other bytes | 52 LogOutline
/// </code>
/// </summary>
/// <remarks>
/// The file has two slots, each in its own block, and the intact slot with the higher counter counts. Between two
/// flushes of this file, all writes go to the same slot, and the flushed slot is left alone. If the slots were written
/// in turn, a power cut could tear both, and a member that has lost nothing would refuse to start.
/// </remarks>
internal sealed class SyncedEnd : IDisposable
{
    public const string FileName = "synced";
    private const uint Magic = 0x45534D4C; // "LMSE"
    private const ushort Format = 2;
    private const int HeadBytes = 52;
    private const string Remedy =
        "Without it a log that lost its end cannot be told from a whole one. " + LogDamage.StartOver;

    private readonly IFile file;
    private readonly byte[] slot = new byte[SegmentHeader.BlockBytes];
    private readonly WireWriter outlineBytes = new();
    private ulong counter;

    // The slot that is known to be on disk, and the slot that was written last.
    private int flushedSlot = 1;
    private int writtenSlot;

    private SyncedEnd(IFile file, LogIdentity? identity)
    {
        this.file = file;
        Identity = identity;
    }

    /// <summary>The cluster and the member that own the log.</summary>
    public LogIdentity? Identity { get; private set; }

    /// <summary>The place up to which the log is known to be flushed.</summary>
    public LogPosition Position { get; private set; }

    /// <summary>
    /// The summary of the log that the file raft/synced held when it was opened, or null if the creation of the log had
    /// not finished.
    /// </summary>
    public LogOutline? Outline { get; private set; }

    /// <summary>
    /// Atomically creates the file raft/synced, which records how far the log is flushed. It is durable on return.
    /// </summary>
    public static void Create(IFileSystem files, string directory, LogIdentity identity)
    {
        using (SyncedEnd synced = Prepare(files, directory, identity))
        {
            synced.Settle(default, null);
        }

        Replace(files, directory);
    }

    /// <summary>
    /// Creates a temporary file that is to replace raft/synced, the record of how far the log is flushed. It takes
    /// effect only with <see cref="Replace"/>.
    /// </summary>
    public static SyncedEnd Prepare(IFileSystem files, string directory, LogIdentity identity)
    {
        string path = $"{directory}/{FileName}.tmp";
        using (IFile file = files.Open(path, create: true))
        {
            // Allocate both slots now, because the outline must be able to grow on a full disk (rule S6).
            file.Allocate(2 * SegmentHeader.BlockBytes);
        }
        return new(files.Open(path, create: false), identity);
    }

    /// <summary>
    /// Durably replaces raft/synced with the file that <c>Prepare</c> has created. Both copies of the position in that
    /// file (its slots) must be written and flushed.
    /// </summary>
    public static void Replace(IFileSystem files, string directory)
    {
        files.Rename($"{directory}/{FileName}.tmp", $"{directory}/{FileName}");
        files.FlushDirectory(directory);
    }

    /// <summary>
    /// Opens the file raft/synced, and checks that it belongs to <paramref name="identity"/>. If that is null, any
    /// member's file is accepted, and <see cref="Identity"/> says whose it is.
    /// </summary>
    /// <exception cref="CorruptionException">The file is missing, or neither slot is intact.</exception>
    public static SyncedEnd Open(IFileSystem files, string directory, LogIdentity? identity, bool toWrite = true)
    {
        string path = $"{directory}/{FileName}";
        if (!files.FileExists(path))
        {
            throw new CorruptionException(path, 0, "it is missing", Remedy);
        }
        SyncedEnd synced = new(files.Open(path, create: false), identity);
        try
        {
            bool first = synced.TryRead(path, 0),
                second = synced.TryRead(path, 1);
            if (!first && !second)
            {
                throw new CorruptionException(path, 0, "neither of its two slots is intact", Remedy);
            }

            // After a kill, the newer slot may be only in the page cache. Flush it before the other slot is
            // overwritten.
            if (toWrite)
            {
                synced.Flush();
            }
            return synced;
        }
        catch
        {
            synced.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Records up to which position the log is flushed, with the log's summary. It does not flush this record, because
    /// that would double the flushes of each batch. The page cache keeps the position if the process is killed, but not
    /// in a power cut.
    /// </summary>
    public void Write(LogPosition position, LogOutline? outline)
    {
        outlineBytes.Clear();
        outline?.Encode(outlineBytes);
        outlineBytes.Written.CopyTo(slot.AsSpan(HeadBytes));
        counter++;
        Position = position;
        BinaryPrimitives.WriteUInt32LittleEndian(slot, Magic);
        BinaryPrimitives.WriteUInt16LittleEndian(slot.AsSpan(4), Format);
        BinaryPrimitives.WriteUInt16LittleEndian(slot.AsSpan(6), (ushort)outlineBytes.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(slot.AsSpan(8), Identity!.Value.ClusterId);
        BinaryPrimitives.WriteUInt64LittleEndian(slot.AsSpan(16), Identity.Value.MemberId.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(slot.AsSpan(24), counter);
        BinaryPrimitives.WriteInt64LittleEndian(slot.AsSpan(32), position.Sequence);
        BinaryPrimitives.WriteInt64LittleEndian(slot.AsSpan(40), position.Offset);
        BinaryPrimitives.WriteUInt32LittleEndian(slot.AsSpan(48), Checksum(outlineBytes.Length));
        int slotNumber = 1 - flushedSlot;
        writtenSlot = slotNumber;
        file.Write((long)writtenSlot * SegmentHeader.BlockBytes, slot.AsSpan(0, HeadBytes + outlineBytes.Length));
    }

    /// <summary>
    /// Writes a position into both slots, and flushes each in turn. The first batch of a new segment needs this.
    /// Recovery drops a segment that no slot names, so with only one slot, damage to that slot could lose a batch that
    /// was reported as flushed.
    /// </summary>
    public void Settle(LogPosition position, LogOutline? outline)
    {
        Write(position, outline);
        Flush();
        Write(position, outline);
        Flush();
    }

    public void Flush()
    {
        file.Flush();
        flushedSlot = writtenSlot;
    }

    public void Dispose() => file.Dispose();

    private uint Checksum(int outlineLength) =>
        Crc32C.Continue(Crc32C.Continue(0, slot.AsSpan(0, 48)), slot.AsSpan(HeadBytes, outlineLength));

    private bool TryRead(string path, int number)
    {
        int got = file.Read((long)number * SegmentHeader.BlockBytes, slot);
        int outlineLength = BinaryPrimitives.ReadUInt16LittleEndian(slot.AsSpan(6));
        if (
            got < HeadBytes + outlineLength
            || BinaryPrimitives.ReadUInt32LittleEndian(slot) != Magic
            || BinaryPrimitives.ReadUInt32LittleEndian(slot.AsSpan(48)) != Checksum(outlineLength)
        )
        {
            return false;
        }
        ushort format = BinaryPrimitives.ReadUInt16LittleEndian(slot.AsSpan(4));
        if (format != Format)
        {
            throw OtherVersion.OfFormat(path, format, Format);
        }

        WireReader reader = new(slot.AsSpan(8));
        LogIdentity found = new(reader.UInt64(), new MemberId(reader.UInt64()));
        if (Identity is { } expected && found != expected)
        {
            throw LogDamage.Foreign(path, found, expected);
        }
        Identity = found;
        ulong count = reader.UInt64();
        if (count > counter)
        {
            counter = count;
            writtenSlot = number;
            Outline = outlineLength == 0 ? null : LogOutline.Decode(slot.AsSpan(HeadBytes, outlineLength));
            Position = new LogPosition(reader.Int64(), reader.Int64());
        }

        return true;
    }
}
