using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Loom.Store.Mvcc;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Storage;

/// <summary>
/// The records of a checkpoint, read where they lie and without FASTER, so that not one byte of them changes. What is
/// appended stays in memory: it is as much as the log holds behind the checkpoint. One thread.
/// </summary>
internal sealed class StoredRecords : IRecordStore, IRecordReads
{
    // Most records are shorter, so one read is enough.
    private const int UsualBytes = 4096;
    private const int MaxOpenFiles = 64;

    private readonly string path;
    private readonly int segmentBytes;
    private readonly RecordKey[] keys;
    private readonly long[] addresses;
    private readonly Dictionary<RecordKey, byte[]> appended = [];
    private readonly Dictionary<long, SafeFileHandle> files = [];

    private StoredRecords(string path, int segmentBytes, RecordKey[] keys, long[] addresses)
    {
        this.path = path;
        this.segmentBytes = segmentBytes;
        this.keys = keys;
        this.addresses = addresses;
        Array.Sort(keys, addresses);
    }

    public long SizeBytes => 0;

    /// <summary>A store that begins empty.</summary>
    public static StoredRecords Empty() => new("", 1, [], []);

    /// <summary>Reads and verifies every record of a checkpoint, and shows it to the rebuild.</summary>
    /// <param name="directory">The records directory.</param>
    /// <param name="checkpoint">The checkpoint.</param>
    /// <param name="name">Its file.</param>
    /// <param name="rebuild">Sees every record.</param>
    /// <exception cref="LoomException">Corruption: a file is damaged.</exception>
    public static StoredRecords Open(string directory, CheckpointFile checkpoint, string name, IRecordRebuild rebuild)
    {
        string path = Path.Combine(
            RecordGenerations.PathOf(directory, checkpoint.Generation),
            FasterRecordStore.FileName
        );
        List<RecordKey> keys = [];
        List<long> addresses = [];
        new RecordLogScan(path, checkpoint.PageBytes, checkpoint.SegmentBytes).Run(
            LogExtent.Of(name, checkpoint),
            rebuild,
            (key, address) =>
            {
                keys.Add(key);
                addresses.Add(address);
            }
        );
        return new StoredRecords(path, checkpoint.SegmentBytes, [.. keys], [.. addresses]);
    }

    public void Append(RecordKey key, ReadOnlySpan<byte> record) => appended[key] = record.ToArray();

    public bool TryRead(RecordKey key, out ReadOnlyMemory<byte> record)
    {
        if (appended.TryGetValue(key, out byte[]? late))
        {
            record = late;
            return true;
        }

        int at = Array.BinarySearch(keys, key);
        record = at < 0 ? default : Read(key, addresses[at]);
        if (at < 0 || !RecordPieces.IsHead(record.Span))
        {
            return at >= 0;
        }

        bool whole = RecordPieces.TryJoin(key, record.Span, this, out byte[] joined);
        record = joined;
        return whole;
    }

    public void ReadMany(ReadOnlySpan<RecordKey> keys, Span<ReadOnlyMemory<byte>> results)
    {
        for (int i = 0; i < keys.Length; i++)
        {
            results[i] = TryRead(keys[i], out ReadOnlyMemory<byte> record) ? record : default;
        }
    }

    public void Remove(RecordKey key) => appended.Remove(key);

    public void Dispose() => CloseFiles();

    private byte[] Read(RecordKey key, long address)
    {
        byte[] bytes = new byte[UsualBytes];
        int got = Read(address, bytes);
        int size =
            got < LoggedRecord.RecordOffset
                ? 0
                : BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(LoggedRecord.SizeOffset));
        int needed = LoggedRecord.RecordOffset - LoggedRecord.ChecksumBytes + size;
        bool isPossible =
            size >= LoggedRecord.ChecksumBytes && size <= FasterRecordStore.MaxRecordBytes + LoggedRecord.ChecksumBytes;
        if (isPossible && needed > got)
        {
            bytes = new byte[needed];
            got = Read(address, bytes);
        }

        // Every byte was intact when the checkpoint was opened: it is the disk that has changed its mind.
        return
            isPossible
            && needed <= got
            && LoggedRecord.TryRead(bytes.AsSpan(0, got), out LoggedRecord record)
            && record.Key == key
            && record.IsIntact
            ? record.Record.ToArray()
            : throw new CheckpointDamagedException(
                $"{path}.{address / segmentBytes}",
                address % segmentBytes,
                $"the record {key.Main}.{key.Sub} was intact a moment ago, and is not any more"
            );
    }

    private int Read(long address, Span<byte> target)
    {
        SafeFileHandle file = FileOf(address / segmentBytes);
        int got = 0;
        for (int read = -1; got < target.Length && read != 0; got += read)
        {
            read = RandomAccess.Read(file, target[got..], (address % segmentBytes) + got);
        }

        return got;
    }

    private SafeFileHandle FileOf(long segment)
    {
        if (files.Count >= MaxOpenFiles && !files.ContainsKey(segment))
        {
            CloseFiles();
        }

        ref SafeFileHandle? file = ref CollectionsMarshal.GetValueRefOrAddDefault(files, segment, out _);
        return file ??= File.OpenHandle($"{path}.{segment}", share: FileShare.ReadWrite | FileShare.Delete);
    }

    private void CloseFiles()
    {
        foreach (SafeFileHandle? file in files.Values)
        {
            file?.Dispose();
        }

        files.Clear();
    }
}
