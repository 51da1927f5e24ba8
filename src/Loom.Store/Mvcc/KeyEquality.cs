using System.IO.Hashing;

namespace Loom.Store.Mvcc;

/// <summary>
/// Hashes and compares keys for hash tables. Each process has its own seed, so that no caller can choose keys that
/// collide. Such a table must therefore never be enumerated, because its order differs between replicas (rule T4).
/// </summary>
internal sealed class KeyEquality
    : IEqualityComparer<ReadOnlyMemory<byte>>,
        IAlternateEqualityComparer<ReadOnlySpan<byte>, ReadOnlyMemory<byte>>
{
    public static readonly KeyEquality Instance = new();

#pragma warning disable RS0030 // No outcome depends on the seed. System.IO.Hashing does no I/O; its namespace only says so.
    private static readonly long Seed = HashCode.Combine(0);

    public static ulong Hash(ReadOnlySpan<byte> key) => XxHash3.HashToUInt64(key, Seed);
#pragma warning restore RS0030

    public bool Equals(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y) => x.Span.SequenceEqual(y.Span);

    public int GetHashCode(ReadOnlyMemory<byte> key) => GetHashCode(key.Span);

    public bool Equals(ReadOnlySpan<byte> alternate, ReadOnlyMemory<byte> other) => alternate.SequenceEqual(other.Span);

    public int GetHashCode(ReadOnlySpan<byte> alternate) => (int)Hash(alternate);

    public ReadOnlyMemory<byte> Create(ReadOnlySpan<byte> alternate) => alternate.ToArray();
}
