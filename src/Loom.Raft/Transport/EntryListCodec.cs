namespace Loom.Raft.Transport;

/// <summary>Encodes consecutive log entries, as the last field of an append or of a batch for an observer.</summary>
/// <remarks>
/// <code>
/// count u32 | { term i64 | kind u8 | cluster time i64 | length u32 | body }*
/// </code>
/// The indexes are not sent, because they follow from the index before the first entry.
/// </remarks>
internal static class EntryListCodec
{
    private const int HeadSize = 8 + 1 + 8 + 4;

    /// <summary>Returns the bytes that these entries take, including their count.</summary>
    public static int SizeOf(IReadOnlyList<Entry> entries)
    {
        int size = sizeof(uint);
        for (int i = 0; i < entries.Count; i++)
        {
            size += HeadSize + entries[i].Body.Length;
        }

        return size;
    }

    public static void Encode(WireWriter writer, IReadOnlyList<Entry> entries)
    {
        writer.UInt32((uint)entries.Count);
        for (int i = 0; i < entries.Count; i++)
        {
            EncodeHead(writer, entries[i]);
            writer.Bytes(entries[i].Body.Span);
        }
    }

    /// <summary>
    /// Writes all of an entry that stands before its body, for a caller that sends the body without copying it.
    /// </summary>
    public static void EncodeHead(WireWriter writer, in Entry entry)
    {
        writer.Int64(entry.Term);
        writer.Byte((byte)entry.Kind);
        writer.Int64(entry.ClusterTime);
        writer.UInt32((uint)entry.Body.Length);
    }

    /// <summary>Reads entries up to the reader's end, and copies their bodies (<see cref="BodyArrays"/>).</summary>
    /// <exception cref="WireException">The remaining bytes are not exactly such a list.</exception>
    public static Entry[] Decode(ref WireReader reader, long previousIndex)
    {
        NotNegative(previousIndex);

        // Count checks that so many heads fit into the remaining bytes, so a false count cannot make us allocate much.
        int count = reader.Count(HeadSize);
        Entry[] entries = count == 0 ? [] : new Entry[count];
        BodyArrays bodies = new(reader.Remaining - (count * HeadSize));
        for (int i = 0; i < count; i++)
        {
            long term = NotNegative(reader.Int64());
            EntryKind kind = (EntryKind)reader.Byte();
            long clusterTime = reader.Int64();
            entries[i] = new Entry(previousIndex + 1 + i, term, kind, clusterTime, bodies.Copy(reader.Blob()));
        }

        reader.End();
        return entries;
    }

    private static long NotNegative(long value) =>
        value >= 0 ? value : throw new WireException($"{value} where a term or an index belongs");
}
