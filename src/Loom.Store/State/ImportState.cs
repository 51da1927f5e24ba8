using Loom.Raft;

namespace Loom.Store.State;

/// <summary>
/// An import that has begun and not finished. Little-endian:
/// <code>
///   0 u64 source | 8 i64 run | 16 i32 next sub
/// </code>
/// </summary>
/// <param name="Source">What is imported. Only an import of the same source may take over.</param>
/// <param name="Run">The process whose steps are applied.</param>
/// <param name="NextSub">The first free place in the store's revision.</param>
internal sealed record ImportState(ulong Source, long Run, int NextSub)
{
    public const int EncodedBytes = 20;

    public static ImportState Read(ref WireReader reader) => new(reader.UInt64(), reader.Int64(), reader.Int32());

    public void Encode(WireWriter writer)
    {
        writer.UInt64(Source);
        writer.Int64(Run);
        writer.Int32(NextSub);
    }
}
