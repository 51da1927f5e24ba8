using System.Buffers.Binary;
using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>A copy of a record that is not verified yet, and the checksum that stood before it.</summary>
/// <param name="buffer">Takes the record if it fits; null: it gets an array of its own.</param>
internal struct FoundRecord(byte[]? buffer)
{
    private byte[]? bytes = buffer;

    // 0: nothing that could be a record was found.
    private int length;
    private uint checksum;

    public readonly Memory<byte> Record => new(bytes, 0, length);

    public readonly bool IsIntact(RecordKey key) =>
        length > 0 && RecordChecksum.Of(key, bytes.AsSpan(0, length)) == checksum;

    /// <summary>Copies what there is of a record. Its length may be damaged, so it is believed within bounds only.</summary>
    /// <param name="logged">The log from the record's address on.</param>
    /// <param name="room">Bytes from there to the end of the page.</param>
    /// <returns>The part that lies behind <paramref name="logged"/>, for the caller to fill.</returns>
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
