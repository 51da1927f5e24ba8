using Loom.Raft;

namespace Loom.Store.State;

/// <summary>The progress of an import from etcd that has started and not finished.</summary>
/// <remarks>
/// <para>It is encoded little-endian:</para>
/// <code>
///   0 u64 source | 8 i64 run | 16 i32 next sub
/// </code>
/// </remarks>
/// <param name="Source">The id of what is imported. Only an import of the same source may take over.</param>
/// <param name="Run">The id of the run whose steps are applied.</param>
/// <param name="NextSub">The first free sub-revision in the store's current revision.</param>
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
