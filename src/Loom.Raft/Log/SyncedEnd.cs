using System.Buffers.Binary;
using Loom.Platform;
using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>
/// The file raft/synced: up to where the stream is known to be flushed (L4). A log cut below it is damaged, not torn:
/// that is how it is told after a kill.
/// Two slots, each in a block of its own; the intact one with the higher counter counts. Between two flushes of this
/// file only one slot is written, again and again, and the flushed one is left alone: writing them in turn would let a
/// power cut tear both, and a member that lost nothing would refuse to start.
/// <code>
/// slot at 0 and at 4096:  0 u32 magic "LMSE" | 4 u16 format = 2 | 6 u16 bytes of the outline | 8 u64 cluster id | 16 u64 member id | 24 u64 counter | 32 u64 segment | 40 u64 offset | 48 u32 CRC-32C of all other bytes | 52 LogOutline
/// </code>
/// </summary>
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

    // The slot that is known to be on disk, and the one written last.
    private int flushedSlot = 1;
    private int writtenSlot;

    private SyncedEnd(IFile file, LogIdentity? identity)
    {
        this.file = file;
        Identity = identity;
    }

    /// <summary>Whose log it is.</summary>
    public LogIdentity? Identity { get; private set; }

    public LogPosition Position { get; private set; }

    /// <summary>What the log held at that position when the file was opened. Null: the log is still being made.</summary>
    public LogOutline? Outline { get; private set; }

    /// <summary>Makes the file atomically; durable on return.</summary>
    public static void Create(IFileSystem files, string directory, LogIdentity identity)
    {
        using (SyncedEnd synced = Prepare(files, directory, identity))
        {
            synced.Settle(default, null);
        }

        Replace(files, directory);
    }

    /// <summary>A file beside the one in force. It counts from <see cref="Replace"/> on.</summary>
    public static SyncedEnd Prepare(IFileSystem files, string directory, LogIdentity identity)
    {
        string path = $"{directory}/{FileName}.tmp";
        using (IFile file = files.Open(path, create: true))
        {
            // An outline grows, also on a full disk (S6).
            file.Allocate(2 * SegmentHeader.BlockBytes);
        }
        return new(files.Open(path, create: false), identity);
    }

    /// <summary>Puts the prepared file in force, both of its slots written and flushed. Durable on return.</summary>
    public static void Replace(IFileSystem files, string directory)
    {
        files.Rename($"{directory}/{FileName}.tmp", $"{directory}/{FileName}");
        files.FlushDirectory(directory);
    }

    /// <summary>Opens the file of this member. Null: opens the file of any member, to learn whose it is.</summary>
    /// <exception cref="CorruptionException">Missing, or neither slot is intact.</exception>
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

            // After a kill the better slot may be in the page cache only: on disk with it, before the other one is
            // written.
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

    /// <summary>Not flushed: after a kill the page cache still has it.</summary>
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

    /// <summary>Puts a position into both slots, flushed one after the other. At a new segment's first batch: recovery
    /// drops a segment of which no slot speaks, so one damaged slot must not be able to take a reported batch with
    /// it.</summary>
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
            throw RaftException.CannotOpen(
                $"{path} has format {format}; this version of Loom knows {Format}. Start the version of Loom that wrote it."
            );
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
