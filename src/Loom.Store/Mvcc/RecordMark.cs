using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace Loom.Store.Mvcc;

/// <summary>
/// What the index remembers of a record, so that the content of the state, the size of a response and most of its
/// numbers are known without reading it back: 12 bytes.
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

    /// <summary>The version names a lease; which one stands in the record.</summary>
    public bool HasLease => packed < 0;

    /// <summary>
    /// XxHash3 of the record, seeded with its revision: the same bytes under another revision are other content.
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
