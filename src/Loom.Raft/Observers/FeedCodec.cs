using System.Buffers.Binary;
using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Transport;

namespace Loom.Raft.Observers;

/// <summary>
/// Encodes and decodes the bodies of the frames between an observer and its source. Writes and snapshots use the same
/// frames as between members.
/// <code>
///  Subscribe     last entry that the observer has i64, 0 without a state │ its largest write i64 │ its position:
///                process u64, term i64, index i64 │ the position of its last write, alike │ its Ancestry
///  NewHistory    empty, in place of the first heartbeat: the source's history has replaced the observer's
///  Feed          term i64 │ leader u64 │ applied i64 │ log time i64 │ hash u128 │ index before the first i64 │ entries
///  ReadRequest   round u64 │ may use a read lease u8
///  ReadResponse  round u64 │ read index i64; -1: refused
///  AppliedRequest  index i64, up to which the observer is to report each advance
///  AppliedReport   applied index i64 │ activity i64
/// </code>
/// </summary>
internal static class FeedCodec
{
    /// <summary>
    /// The longest time between two messages of a source. It is fixed, so that both ends know it whatever their options
    /// say.
    /// </summary>
    public static readonly TimeSpan HeartbeatInterval = TimeSpan.FromMilliseconds(250);

    public static void Encode(WireWriter writer, Subscription request)
    {
        writer.Int64(request.After);
        writer.Int64(request.LargestWrite);
        Encode(writer, request.Position);
        Encode(writer, request.LastWrite);
        request.Ancestry.Encode(writer);
    }

    /// <exception cref="WireException">The bytes are not a valid subscription.</exception>
    public static Subscription DecodeSubscription(ReadOnlySpan<byte> body)
    {
        WireReader reader = new(body);
        long after = reader.Int64();
        long largestWrite = reader.Int64();
        HistoryPosition position = DecodePosition(ref reader);
        HistoryPosition lastWrite = DecodePosition(ref reader);
        Ancestry ancestry = Ancestry.Decode(ref reader);
        return new Subscription(
            after,
            largestWrite,
            position with
            {
                Cluster = ancestry.Cluster,
            },
            lastWrite with
            {
                Cluster = ancestry.Cluster,
            },
            ancestry
        );
    }

    public static void Encode(WireWriter writer, FeedBatch batch)
    {
        EncodeHead(writer, batch);
        EntryListCodec.Encode(writer, batch.Entries);
    }

    /// <summary>
    /// Returns the same bytes that <c>Encode</c> writes for a batch, as a list of parts, so that the bodies of the
    /// entries are not copied.
    /// </summary>
    public static List<ReadOnlyMemory<byte>> PartsOf(FeedBatch batch)
    {
        // This writer is never cleared, so the memory that it has handed out keeps its bytes.
        WireWriter heads = new();
        EncodeHead(heads, batch);
        heads.UInt32((uint)batch.Entries.Count);
        List<ReadOnlyMemory<byte>> parts = [heads.Memory];
        foreach (Entry entry in batch.Entries)
        {
            int start = heads.Length;
            EntryListCodec.EncodeHead(heads, entry);
            parts.AddRange(heads.Memory[start..], entry.Body);
        }

        return parts;
    }

    private static void EncodeHead(WireWriter writer, FeedBatch batch)
    {
        writer.Int64(batch.Source.Term);
        writer.UInt64(batch.Source.Leader.Value);
        writer.Int64(batch.Source.Applied);
        writer.Int64(batch.Source.LogTime);
        BinaryPrimitives.WriteUInt128LittleEndian(writer.Reserve(16), batch.Hash);
        writer.Int64(batch.Entries.Count == 0 ? 0 : batch.Entries[0].Index - 1);
    }

    /// <exception cref="WireException">The bytes are not a valid batch.</exception>
    public static FeedBatch DecodeBatch(ReadOnlySpan<byte> body)
    {
        WireReader reader = new(body);
        SourceView view = new(reader.Int64(), new MemberId(reader.UInt64()), reader.Int64(), reader.Int64());
        UInt128 hash = BinaryPrimitives.ReadUInt128LittleEndian(reader.Take(16));
        long previous = reader.Int64();
        return new FeedBatch(EntryListCodec.Decode(ref reader, previous), hash, view);
    }

    public static void Encode(WireWriter writer, ReadRound round)
    {
        writer.UInt64(round.RequestId);
        writer.Bool(round.MayUseLease);
    }

    /// <exception cref="WireException">The bytes are not a valid read request.</exception>
    public static ReadRound DecodeRound(ReadOnlySpan<byte> body)
    {
        WireReader reader = new(body);
        return new ReadRound(reader.UInt64(), reader.Bool());
    }

    public static void Encode(WireWriter writer, ReadResponse response)
    {
        writer.UInt64(response.RequestId);
        writer.Int64(response.Index);
    }

    /// <exception cref="WireException">The bytes are not a valid read response.</exception>
    public static ReadResponse DecodeResponse(ReadOnlySpan<byte> body)
    {
        WireReader reader = new(body);
        return new ReadResponse(reader.UInt64(), reader.Int64());
    }

    public static void Encode(WireWriter writer, AppliedReport report)
    {
        writer.Int64(report.Index);
        writer.Int64(report.Activity);
    }

    /// <exception cref="WireException">The bytes are not a valid report.</exception>
    public static AppliedReport DecodeReport(ReadOnlySpan<byte> body)
    {
        WireReader reader = new(body);
        return new AppliedReport(reader.Int64(), reader.Int64());
    }

    private static void Encode(WireWriter writer, in HistoryPosition position)
    {
        writer.UInt64(position.Leader);
        writer.Int64(position.Term);
        writer.Int64(position.Index);
    }

    private static HistoryPosition DecodePosition(ref WireReader reader) =>
        new(0, reader.UInt64(), reader.Int64(), reader.Int64());
}

/// <summary>The first request of an observer to a source, in which it says what it already has.</summary>
/// <param name="After">The index of the last entry that the observer has, or 0 if it needs a snapshot.</param>
/// <param name="LargestWrite">The largest write that the observer accepts, in bytes. A source with a lower limit
/// refuses the observer.</param>
/// <param name="Position">The observer's position, which the source's history must contain.</param>
/// <param name="LastWrite">The position of the last entry whose loss would matter (rule H3).</param>
/// <param name="Ancestry">The ancestry of the cluster that the observer follows.</param>
internal sealed record Subscription(
    long After,
    long LargestWrite,
    HistoryPosition Position,
    HistoryPosition LastWrite,
    Ancestry Ancestry
);

/// <summary>
/// An observer's request for a read index. One request serves all of its reads that are waiting (rule R1).
/// </summary>
/// <param name="RequestId">The id that the response repeats.</param>
/// <param name="MayUseLease">False for health checks, which must not make the source take a read lease.</param>
internal readonly record struct ReadRound(ulong RequestId, bool MayUseLease);
