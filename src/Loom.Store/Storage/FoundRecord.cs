using System.Buffers.Binary;
using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>Holds an unverified copy of a record, and the checksum that was stored with it.</summary>
/// <param name="buffer">Receives the record if it fits. Otherwise, or if it is null, an array is allocated.</param>
internal struct FoundRecord(byte[]? buffer)
{
    private byte[]? bytes = buffer;

    // The length of the record, or 0 if the bytes had no plausible header.
    private int length;
    private uint checksum;

    public readonly Memory<byte> Record => new(bytes, 0, length);

    public readonly bool IsIntact(RecordKey key) =>
        length > 0 && RecordChecksum.Of(key, bytes.AsSpan(0, length)) == checksum;

    /// <summary>
    /// Copies as much of a record as <paramref name="logged"/> holds. The length in the header may be damaged, so it is
    /// accepted only within bounds.
    /// </summary>
    /// <param name="logged">The bytes of the log from the record's address on.</param>
    /// <param name="room">The number of bytes from that address to the end of the page.</param>
    /// <returns>The rest of the record, which the caller must still read. It is empty if nothing is missing.</returns>
    public Span<byte> Take(ReadOnlySpan<byte> logged, int room)
    {
        const int Offset = LoggedRecord.RecordOffset;
        length = LoggedRecord.RecordBytes(logged, room);
        if (length == 0)
        {
            return [];
        }

        checksum = BinaryPrimitives.ReadUInt32LittleEndian(logged[(Offset - sizeof(uint))..]);
        if (bytes is null || bytes.Length < length)
        {
            bytes = GC.AllocateUninitializedArray<byte>(length);
        }

        int present = Math.Min(length, logged.Length - Offset);
        logged.Slice(Offset, present).CopyTo(bytes);
        return bytes.AsSpan(present, length - present);
    }
}
