using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace Loom.Store.Mvcc;

/// <summary>
/// The 12 bytes that the index remembers of a record: its hash, its size, and whether it has a lease. With them, the
/// sums of the state, the size of a response and most of its numbers are known without reading the record.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
internal readonly record struct RecordMark
{
    private readonly int packed;

    public RecordMark(ulong hash, int bytes, bool hasLease = false)
    {
        Hash = hash;
        packed = bytes | (hasLease ? int.MinValue : 0);
    }

    public ulong Hash { get; }

    public int Bytes => packed & int.MaxValue;

    /// <summary>True if the version has a lease. Only the record says which one.</summary>
    public bool HasLease => packed < 0;

    /// <summary>
    /// Returns the hash and size of a record, and whether it has a lease. The hash is an XxHash3 that is seeded with
    /// the position, so the same bytes at another revision count as different content.
    /// </summary>
#pragma warning disable RS0030 // System.IO.Hashing does no I/O; its namespace only says so.
    public static RecordMark Of(RecordKey at, ReadOnlySpan<byte> record) =>
        new(XxHash3.HashToUInt64(record, Seed(at)), record.Length, RecordCodec.HasLease(record));
#pragma warning restore RS0030

    private static long Seed(RecordKey at)
    {
        ulong mixed = ((ulong)at.Main * 0x9E3779B97F4A7C15) + (uint)at.Sub;
        mixed = (mixed ^ (mixed >> 30)) * 0xBF58476D1CE4E5B9;
        return (long)(mixed ^ (mixed >> 31));
    }
}
