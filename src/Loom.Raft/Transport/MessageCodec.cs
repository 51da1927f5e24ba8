using Loom.Raft.Consensus;

namespace Loom.Raft.Transport;

/// <summary>
/// One consensus message as the body of a frame:
/// <code>
/// kind u8 | flags u8 (1 reject, 2 transfer, 4 promise, 8 beat) | from u64 | to u64 | term | index | logTerm | commit |
/// rejectHint | round (i64 each)
///  | context u64 | incarnation u64 | [promise i64] | [predecessors u64 | silence i64 | round trip i64]
///  | entries u32 | { term i64 | kind u8 | clusterTime i64 | length u32 | body }*
/// </code>
/// The entries' indexes follow from the message's: they are consecutive. The frame has version and checksum.
/// </summary>
internal static class MessageCodec
{
    private const int EntryHeader = 8 + 1 + 8 + 4;

    /// <summary>Bytes without entries and optional fields.</summary>
    public const int FixedSize = 2 + 8 * 10 + 4;

    /// <summary>Exact encoded size: what the channel's queue counts (P5).</summary>
    public static int SizeOf(Message message)
    {
        int size = FixedSize + (message.Promise > 0 ? 8 : 0) + (message.Beat is null ? 0 : 3 * 8);
        for (int i = 0; i < message.Entries.Count; i++)
        {
            size += EntryHeader + message.Entries[i].Body.Length;
        }
        return size;
    }

    public static void Encode(WireWriter writer, Message message)
    {
        writer.Byte((byte)message.Kind);
        int optional = (message.Promise > 0 ? 4 : 0) | (message.Beat is null ? 0 : 8);
        writer.Byte((byte)((message.Reject ? 1 : 0) | (message.Transfer ? 2 : 0) | optional));
        writer.UInt64(message.From.Value);
        writer.UInt64(message.To.Value);
        writer.Int64(message.Term);
        writer.Int64(message.Index);
        writer.Int64(message.LogTerm);
        writer.Int64(message.Commit);
        writer.Int64(message.RejectHint);
        writer.Int64(message.Round);
        writer.UInt64(message.Context);
        writer.UInt64(message.Incarnation);
        if (message.Promise > 0)
        {
            writer.Int64(message.Promise);
        }
        if (message.Beat is { } beat)
        {
            writer.UInt64(beat.Predecessors);
            writer.Int64(beat.Silence);
            writer.Int64(beat.RoundTrip);
        }
        EncodeEntries(writer, message.Entries);
    }

    public static void EncodeEntries(WireWriter writer, IReadOnlyList<Entry> entries)
    {
        writer.UInt32((uint)entries.Count);
        for (int i = 0; i < entries.Count; i++)
        {
            EncodeHead(writer, entries[i]);
            writer.Bytes(entries[i].Body.Span);
        }
    }

    /// <summary>All of an entry that stands before its body.</summary>
    public static void EncodeHead(WireWriter writer, in Entry entry)
    {
        writer.Int64(entry.Term);
        writer.Byte((byte)entry.Kind);
        writer.Int64(entry.ClusterTime);
        writer.UInt32((uint)entry.Body.Length);
    }

    /// <summary>Decodes; the entries' bodies are copied (<see cref="BodyArrays"/>).</summary>
    /// <exception cref="WireException">Not a message.</exception>
    public static Message Decode(ReadOnlySpan<byte> body)
    {
        WireReader reader = new(body);
        byte kind = reader.Byte();
        if (kind is < (byte)MessageKind.PreVote or > (byte)MessageKind.Receipt)
        {
            throw new WireException($"unknown message kind {kind}");
        }
        byte flags = reader.Byte();
        if (flags > 15)
        {
            throw new WireException($"unknown message flags {flags}");
        }
        Message message = new()
        {
            Kind = (MessageKind)kind,
            Reject = (flags & 1) != 0,
            Transfer = (flags & 2) != 0,
            From = new MemberId(reader.UInt64()),
            To = new MemberId(reader.UInt64()),
            Term = NotNegative(reader.Int64()),
            Index = reader.Int64(),
            LogTerm = reader.Int64(),
            Commit = reader.Int64(),
            RejectHint = reader.Int64(),
            Round = reader.Int64(),
            Context = reader.UInt64(),
            Incarnation = reader.UInt64(),
            Promise = (flags & 4) == 0 ? 0 : Promised(reader.Int64()),
            Beat =
                (flags & 8) == 0
                    ? null
                    : new(reader.UInt64(), NotNegative(reader.Int64()), NotNegative(reader.Int64())),
        };
        int count = reader.Count(EntryHeader);
        if (count == 0)
        {
            reader.End();
            return message;
        }
        if (message.Kind != MessageKind.Append)
        {
            throw new WireException($"{message.Kind} with entries");
        }
        return message with { Entries = DecodeEntries(ref reader, count, NotNegative(message.Index)) };
    }

    /// <summary>The last field of a message.</summary>
    /// <exception cref="WireException">Not entries.</exception>
    public static Entry[] DecodeEntries(ref WireReader reader, long previousIndex) =>
        DecodeEntries(ref reader, reader.Count(EntryHeader), NotNegative(previousIndex));

    private static Entry[] DecodeEntries(ref WireReader reader, int count, long previousIndex)
    {
        // The reader has already shown that count entry headers fit in what arrived, so all arrays are bounded by the
        // frame's own size.
        Entry[] entries = new Entry[count];
        BodyArrays bodies = new(reader.Remaining - count * EntryHeader);
        for (int i = 0; i < count; i++)
        {
            long term = NotNegative(reader.Int64());
            byte kind = reader.Byte();
            long clusterTime = reader.Int64();
            entries[i] = new Entry(
                previousIndex + 1 + i,
                term,
                (EntryKind)kind,
                clusterTime,
                bodies.Copy(reader.Blob())
            );
        }
        reader.End();
        return entries;
    }

    private static long Promised(long duration) =>
        duration > 0 && duration <= Model.ClusterSettings.LongestReadLease.Ticks * 100
            ? duration
            : throw new WireException($"a promise of {duration} ns");

    private static long NotNegative(long value) =>
        value >= 0 ? value : throw new WireException($"{value} where a term, index or time belongs");
}
