using System.Runtime.InteropServices;
using Loom.Core.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Finds where the next records of a scan lie, one page at a time: by their keys, or by the entries of an index.</summary>
internal sealed class ScanEntries
{
    /// <summary>The memory for each record of <see cref="FindInDiskOrder"/>, including that of sorting them.</summary>
    public const int BytesInDiskOrder = 48;

    private readonly ReadView state;
    private readonly long revision;
    private readonly bool isDescending;
    private readonly bool isOfIndex;
    private readonly byte[] recordPrefix;

    // It is null also for an index of a map that was never written.
    private readonly CatalogIndex? index;
    private List<byte[]> positions = [];
    private byte[] key = [];

    /// <exception cref="LoomException">IndexNotBuilt: the index might lack a record.</exception>
    public ScanEntries(RangeQuery query, in ReadView state)
    {
        this.state = state;
        revision = query.Revision.Number > 0 ? query.Revision.Number : state.Revision;
        isDescending = query.SortOrder == SortOrder.Descend;
        isOfIndex = query.Source == RangeSource.Index;
        index = isOfIndex ? IndexReads.Open(query, revision, state) : null;
        _ = MapKeys.PartOf(query.Range.Start.Span, out int nameLength);
        recordPrefix = new MapKeys(query.Range.Start[..nameLength]).Record([]);
    }

    /// <summary>The places of the records of the present page.</summary>
    public List<RecordKey> Places { get; } = [];

    /// <summary>The key or the position at which the present page ends, or null if it is the last page.</summary>
    public byte[]? End { get; private set; }

    /// <summary>Finds the next page of a range, and returns whether it is the last.</summary>
    /// <param name="range">The range.</param>
    /// <param name="last">The key or position behind which the page starts, or null.</param>
    /// <param name="limit">The max number of records.</param>
    public bool Find(KeyRange range, byte[]? last, int limit)
    {
        Places.Clear();
        End = null;
        KeyRange rest = Behind(range, last);
        if (!isOfIndex)
        {
            Collector collector = new(Places, limit);
            state.Visit(rest, revision, ref collector, isDescending);
            End = collector.Last;
        }
        else if (index is not null && !rest.IsEmpty())
        {
            positions = IndexReads.Positions(index, rest, revision, limit, isDescending, state.Within(state.Meter));

            // Each lookup misses the CPU's cache twice, so all are announced before the first is made.
            Span<ulong> hashes = stackalloc ulong[positions.Count];
            for (int i = 0; i < hashes.Length; i++)
            {
                hashes[i] = KeyEquality.Hash(KeyAt(positions[i]));
            }

            state.PrefetchKeys(hashes);
            positions.ForEach(AddPlace);
            End = positions.Count == limit ? positions[^1] : null;
        }

        return End is null;
    }

    /// <summary>
    /// Finds the next page of a range of keys as <see cref="Find"/> does, and sorts it into the order in which its records were
    /// written. A reader that needs no order saves a system call and several cache misses for each.
    /// </summary>
    public bool FindInDiskOrder(KeyRange range, byte[]? last, int limit)
    {
        Places.EnsureCapacity((int)Math.Min(limit, state.Count(Behind(range, last), state.Revision)));
        bool isLast = Find(range, last, limit);
        DiskOrder.Sort(CollectionsMarshal.AsSpan(Places));
        return isLast;
    }

    /// <summary>Walks the keys of a range that lie behind one of them, without finding a page.</summary>
    public void Visit<TVisitor>(KeyRange range, byte[]? last, ref TVisitor visitor)
        where TVisitor : struct, IKeyVisitor => state.Visit(Behind(range, last), revision, ref visitor, isDescending);

    /// <summary>Returns the id in a key of <see cref="Visit"/>, which is valid until the next call.</summary>
    public ReadOnlyMemory<byte> IdOf(ReadOnlySpan<byte> recordKey) =>
        KeyWith(recordKey[recordPrefix.Length..])[recordPrefix.Length..];

    /// <summary>Returns the id in the key of a record that was read for the page.</summary>
    public ReadOnlyMemory<byte> IdOf(int i, ReadOnlyMemory<byte> recordKey) =>
        recordKey.Span.StartsWith(recordPrefix)
        && (!isOfIndex || positions[i].AsSpan().EndsWith(recordKey.Span[recordPrefix.Length..]))
            ? recordKey[recordPrefix.Length..]
            : throw RecordCodec.Malformed(Places[i], "belongs to another key");

    /// <summary>Returns the key or the position that has led to a record of the page.</summary>
    public ReadOnlyMemory<byte> PositionOf(int i, ReadOnlyMemory<byte> recordKey) =>
        isOfIndex ? positions[i] : recordKey;

    /// <inheritdoc cref="ScanRepeats.IsFirstEntry"/>
    public bool IsFirstOfRecord(int i, ScanRange[] ranges, Evaluator evaluator) =>
        !isOfIndex || ScanRepeats.IsFirstEntry(index!.Definition, ranges, positions[i], evaluator);

    private KeyRange Behind(KeyRange range, byte[]? last) =>
        last is null ? range
        : isDescending ? range with { End = last }
        : range with { Start = (byte[])[.. last, 0] };

    // A compaction may have overtaken this read. The caller tells that from damage.
    private void AddPlace(byte[] position) =>
        Places.Add(
            state.TryFindPlace(KeyAt(position), revision, out RecordKey at)
                ? at
                : throw new RecordGoneException(new(revision, 0))
        );

    /// <summary>Returns the key of an entry's record, which is valid until the next call.</summary>
    private ReadOnlySpan<byte> KeyAt(byte[] position)
    {
        ReadOnlySpan<byte> id = position.AsSpan(index!.EntryPrefix.Length);

        // No part of a value has a zero byte. An id may have any number of them.
        for (int part = 0; part < index.Definition.Selector.Parts.Length; part++)
        {
            id = id[(id.IndexOf((byte)0) + 1)..];
        }

        return KeyWith(id).Span;
    }

    private ReadOnlyMemory<byte> KeyWith(ReadOnlySpan<byte> id)
    {
        int length = recordPrefix.Length + id.Length;
        if (key.Length < length)
        {
            key = [.. recordPrefix, .. new byte[2 * id.Length]];
        }

        id.CopyTo(key.AsSpan(recordPrefix.Length));
        return key.AsMemory(0, length);
    }

    private struct Collector(List<RecordKey> places, int limit) : IKeyVisitor
    {
        public byte[]? Last { get; private set; }

        public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
        {
            places.Add(head.At);
            if (places.Count < limit)
            {
                return true;
            }

            Last = key.ToArray();
            return false;
        }
    }
}
