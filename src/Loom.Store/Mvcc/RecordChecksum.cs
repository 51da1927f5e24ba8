using Loom.Platform;

namespace Loom.Store.Mvcc;

/// <summary>
/// Computes the CRC-32C of a record, which FASTER itself does not check. It is seeded with the record's position,
/// because a record that is found at another position is as wrong as one with a flipped bit.
/// </summary>
internal static class RecordChecksum
{
    public static uint Of(RecordKey key, ReadOnlySpan<byte> record) =>
        Crc32C.Append(Crc32C.Append(Crc32C.Append(Crc32C.Start, key.Main), key.Sub), record);
}
