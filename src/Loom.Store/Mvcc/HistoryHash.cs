using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Loom.Platform;

namespace Loom.Store.Mvcc;

/// <summary>
/// Computes etcd's HashKV, bit for bit. Equal hashes mean equal histories, however far each replica has trimmed.
/// </summary>
/// <remarks>
/// <para>It is a CRC-32C over <c>"key"</c> and then over every record up to the revision, in order. A record adds its
/// 17-byte key <c>be64(main) '_' be64(sub)</c>, followed by <c>'t'</c> for a tombstone, and its marshalled
/// <c>mvccpb.KeyValue</c>, which for a tombstone has only the key.</para>
/// <para>Up to the compacted revision, a record counts only if it is its key's live version at the hashed revision. If
/// no key at all is live there, everything that survives the compaction counts.</para>
/// </remarks>
internal static class HistoryHash
{
    // The number of versions in one walk of the index, and the max number of records that are read together.
    private const int Page = 256;

    public static uint Compute(
        KeyIndex index,
        IRecordReads records,
        long revision,
        long compactRevision,
        CancellationToken cancellationToken
    )
    {
        List<RecordKey> counted = [],
            live = [],
            survivors = [];
        new VersionPages(index, compactRevision, revision, Page, Sort).WalkAll(cancellationToken);

        // "No key is live" refers to all keys, including those whose live version is newer than the compaction.
        counted.AddRange(live.Count == 0 && !AnyLive(index, revision) ? survivors : live);
        counted.Sort();
        return Hash(records, CollectionsMarshal.AsSpan(counted), cancellationToken);

        bool Sort(ReadOnlySpan<byte> key, RecordKey at, bool _)
        {
            if (at.Main > compactRevision)
            {
                counted.Add(at);
            }
            else if (index.TryFind(key, revision, out RecordKey now) && now == at)
            {
                live.Add(at);
            }
            else if (index.TryFind(key, compactRevision, out RecordKey kept) && kept == at)
            {
                survivors.Add(at);
            }

            return true;
        }
    }

    private static uint Hash(IRecordReads records, ReadOnlySpan<RecordKey> keys, CancellationToken cancellationToken)
    {
        uint crc = Crc32C.Append(Crc32C.Start, "key"u8);
        ReadOnlyMemory<byte>[] found = new ReadOnlyMemory<byte>[Math.Min(keys.Length, Page)];
        RecordPage page = new();
        for (int from = 0; from < keys.Length; )
        {
            ReadOnlySpan<RecordKey> some = keys.Slice(from, Math.Min(page.Records, keys.Length - from));
            records.ReadMany(some, found.AsSpan(0, some.Length));
            cancellationToken.ThrowIfCancellationRequested();
            long bytes = 0;
            for (int i = 0; i < some.Length; i++)
            {
                Append(ref crc, some[i], found[i].IsEmpty ? throw new RecordGoneException(some[i]) : found[i]);
                bytes += found[i].Length;
            }

            page.Took(some.Length, bytes);
            from += some.Length;
        }

        return ~crc;
    }

    private static void Append(ref uint crc, RecordKey at, ReadOnlyMemory<byte> record) =>
        Append(ref crc, at, RecordCodec.Read(at, record), RecordCodec.IsTombstone(record.Span));

    /// <summary>Adds one record to a running CRC.</summary>
    public static void Append(ref uint crc, RecordKey at, KeyValue pair, bool tombstone)
    {
        Span<byte> header = stackalloc byte[18];
        BinaryPrimitives.WriteInt64BigEndian(header, at.Main);
        header[8] = (byte)'_';
        BinaryPrimitives.WriteInt64BigEndian(header[9..], at.Sub);
        header[17] = (byte)'t';
        crc = Crc32C.Append(crc, header[..(tombstone ? 18 : 17)]);
        AppendPair(ref crc, pair, tombstone);
    }

    /// <summary>
    /// Adds a pair as protobuf encodes an mvccpb.KeyValue: key=1, create_revision=2, mod_revision=3, version=4,
    /// value=5, lease=6. Fields that are zero are left out.
    /// </summary>
    private static void AppendPair(ref uint crc, KeyValue pair, bool tombstone)
    {
        AppendBytes(ref crc, 1, pair.Key.Span);
        if (tombstone)
        {
            return;
        }

        AppendNumber(ref crc, 2, pair.CreateRevision.Number);
        AppendNumber(ref crc, 3, pair.ModRevision.Number);
        AppendNumber(ref crc, 4, pair.Version);
        AppendBytes(ref crc, 5, pair.Value.Span);
        AppendNumber(ref crc, 6, pair.Lease.Number);
    }

    private static void AppendBytes(ref uint crc, int field, ReadOnlySpan<byte> bytes)
    {
        if (!bytes.IsEmpty)
        {
            AppendVarint(ref crc, (ulong)((field << 3) | 2));
            AppendVarint(ref crc, (ulong)bytes.Length);
            crc = Crc32C.Append(crc, bytes);
        }
    }

    private static void AppendNumber(ref uint crc, int field, long number)
    {
        if (number != 0)
        {
            AppendVarint(ref crc, (ulong)(field << 3));
            AppendVarint(ref crc, (ulong)number);
        }
    }

    private static void AppendVarint(ref uint crc, ulong number)
    {
        while (number >= 0x80)
        {
            crc = Crc32C.Append(crc, (byte)(number | 0x80));
            number >>= 7;
        }

        crc = Crc32C.Append(crc, (byte)number);
    }

    private static bool AnyLive(KeyIndex index, long revision)
    {
        FirstKey any = new();
        index.Visit(default, default, revision, ref any);
        return any.Found;
    }

    private struct FirstKey : IKeyVisitor
    {
        public bool Found { get; private set; }

        public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
        {
            Found = true;
            return false;
        }
    }
}
