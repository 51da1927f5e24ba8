using Loom.Raft.Platform;

namespace Loom.Store.Model;

/// <summary>Keys and values as parts of records, whose own equality would ask where the bytes are.</summary>
internal static class Bytes
{
    public static int Hash(ReadOnlyMemory<byte> bytes, long more) =>
        (int)Crc32C.Append(Crc32C.Append(Crc32C.Start, more), bytes.Span);
}
