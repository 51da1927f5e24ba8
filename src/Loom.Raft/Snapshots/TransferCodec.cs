using System.Buffers.Binary;

namespace Loom.Raft.Snapshots;

/// <summary>
/// Encodes and decodes the bodies of the frames of a snapshot transfer (docs/contribute/data-files.md):
/// <code>
///  SnapshotRequest  version u8 = 1 │ min index i64 │ resume u64 │ chunks i64 │ bytes i64 │ hash u128 │
///                   cursor (u32 length, bytes)
///  SnapshotRefusal  reason u8 │ bytes i64 │ text (u32 length, UTF-8)
///  SnapshotOffer    estimated bytes i64 │ memory i64 │ of that, history i64 │ of that, skippable i64 │
///                   manifest (u32 length, SnapshotManifestCodec; empty: resumed)
///  SnapshotChunk    number i64, from 1 │ cursor (u32 length, bytes) │ bytes of state to the end
///  SnapshotEnd      chunks i64 │ bytes i64 │ hash u128
///  SnapshotDone     nothing
/// </code>
/// The enclosing frames carry a version and a checksum. Each length is checked against the remaining bytes before
/// anything is copied.
/// </summary>
internal static class TransferCodec
{
    private const byte Version = 1;

    public static void Encode(WireWriter writer, SnapshotRequest request)
    {
        writer.Byte(Version);
        writer.Int64(request.MinIndex);
        writer.UInt64(request.Resume);
        writer.Int64(request.Position.Chunks);
        writer.Int64(request.Position.Bytes);
        BinaryPrimitives.WriteUInt128LittleEndian(writer.Reserve(16), request.Position.Hash);
        writer.Blob(request.Position.Cursor.Span);
    }

    /// <exception cref="WireException">The bytes are not a valid request.</exception>
    public static SnapshotRequest DecodeRequest(ReadOnlySpan<byte> body)
    {
        WireReader reader = new(body);
        byte version = reader.Byte();
        if (version != Version)
        {
            throw new WireException(
                $"a snapshot request of version {version}, this member speaks {Version}; run the same version of Loom on all members"
            );
        }
        long minIndex = NotNegative(reader.Int64());
        ulong resume = reader.UInt64();
        long chunks = NotNegative(reader.Int64());
        long bytes = NotNegative(reader.Int64());
        UInt128 hash = BinaryPrimitives.ReadUInt128LittleEndian(reader.Take(16));
        byte[] cursor = reader.Blob().ToArray();
        reader.End();
        return new SnapshotRequest(minIndex, resume, new TransferPosition(chunks, bytes, hash, cursor));
    }

    public static void Encode(WireWriter writer, SnapshotRefusal refusal)
    {
        writer.Byte((byte)refusal.Reason);
        writer.Int64(refusal.Bytes);
        writer.Text(refusal.Text.Length <= 1000 ? refusal.Text : refusal.Text[..1000]);
    }

    /// <exception cref="WireException">The bytes are not a valid refusal.</exception>
    public static SnapshotRefusal DecodeRefusal(ReadOnlySpan<byte> body)
    {
        WireReader reader = new(body);
        RefusalReason reason = (RefusalReason)reader.Byte();
        if (reason is < RefusalReason.Busy or > RefusalReason.Closing)
        {
            throw new WireException($"unknown refusal {(byte)reason}");
        }
        long bytes = NotNegative(reader.Int64());
        string text = reader.Text();
        reader.End();
        return new SnapshotRefusal(reason, text, bytes);
    }

    public static void Encode(WireWriter writer, SnapshotOffer offer)
    {
        EncodeHead(writer, offer);
        writer.Bytes(offer.Manifest.Span);
    }

    /// <summary>Writes the part of an offer that comes before the bytes of its manifest.</summary>
    public static void EncodeHead(WireWriter writer, SnapshotOffer offer)
    {
        writer.Int64(offer.EstimatedBytes);
        writer.Int64(offer.Memory.Bytes);
        writer.Int64(offer.Memory.HistoryBytes);
        writer.Int64(offer.Memory.SkippableBytes);
        writer.Int32(offer.Manifest.Length);
    }

    /// <exception cref="WireException">The bytes are not a valid offer.</exception>
    public static SnapshotOffer DecodeOffer(ReadOnlySpan<byte> body)
    {
        WireReader reader = new(body);
        long estimated = NotNegative(reader.Int64());
        LoadMemory memory = new(NotNegative(reader.Int64()), NotNegative(reader.Int64()), NotNegative(reader.Int64()));
        byte[] manifest = reader.Blob().ToArray();
        reader.End();
        return new SnapshotOffer(estimated, manifest) { Memory = memory };
    }

    public static void Encode(WireWriter writer, long number, StateChunk chunk)
    {
        writer.Int64(number);
        writer.Blob(chunk.Cursor.Span);
        writer.Bytes(chunk.Bytes.Span);
    }

    /// <summary>
    /// Returns the number of a chunk and its content. Nothing is copied, so the chunk refers to the memory of
    /// <paramref name="body"/>.
    /// </summary>
    /// <exception cref="WireException">The bytes are not a valid chunk.</exception>
    public static (long Number, StateChunk Chunk) DecodeChunk(ReadOnlyMemory<byte> body)
    {
        WireReader reader = new(body.Span);
        long number = NotNegative(reader.Int64());
        int cursor = reader.Blob().Length;
        ReadOnlyMemory<byte> rest = body[(8 + 4)..];
        return (number, new StateChunk(rest[..cursor], rest[cursor..]));
    }

    public static void Encode(WireWriter writer, SnapshotEnd end)
    {
        writer.Int64(end.Chunks);
        writer.Int64(end.Bytes);
        BinaryPrimitives.WriteUInt128LittleEndian(writer.Reserve(16), end.Hash);
    }

    /// <exception cref="WireException">The bytes are not a valid end of a snapshot.</exception>
    public static SnapshotEnd DecodeEnd(ReadOnlySpan<byte> body)
    {
        WireReader reader = new(body);
        SnapshotEnd end = new(
            NotNegative(reader.Int64()),
            NotNegative(reader.Int64()),
            BinaryPrimitives.ReadUInt128LittleEndian(reader.Take(16))
        );
        reader.End();
        return end;
    }

    private static long NotNegative(long value) =>
        value >= 0 ? value : throw new WireException($"{value} where an index or a count belongs");
}
