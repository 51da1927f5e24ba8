using Loom.Core.Model;

namespace Loom.Store.Mvcc;

/// <summary>One indexed value of a record. All of them are stored between its key and its value, as its <i>tail</i>.</summary>
/// <remarks>
/// Whatever keeps a record's key keeps its tail too: hint files, stubs, and the heads of large records. So a start
/// rebuilds all indexes without reading a value, and a damaged value leaves them right (rule X6).
/// <code>
/// for each value, in ascending order:  u8 slot | varint length | value
/// </code>
/// </remarks>
/// <param name="Slot">The <see cref="CatalogIndex.Slot"/> of the index.</param>
/// <param name="Value">The value, in the form in which the index sorts it.</param>
internal readonly record struct TailValue(byte Slot, ReadOnlyMemory<byte> Value) : IComparable<TailValue>
{
    /// <summary>The max size of a tail, whose length is stored in 16 bits.</summary>
    public const int MaxTailBytes = IndexValues.MaxBytes;

    /// <summary>The bytes that this value takes in a tail.</summary>
    public int Bytes => IndexValues.BytesOf(Value.Length);

    /// <summary>Encodes sorted values as a tail.</summary>
    public static byte[] Write(List<TailValue> values)
    {
        byte[] tail = new byte[values.Sum(static one => one.Bytes)];
        Span<byte> rest = tail;
        foreach ((byte slot, ReadOnlyMemory<byte> value) in values)
        {
            rest[0] = slot;
            rest = rest[1..];
            Varint.Put(ref rest, (ulong)value.Length);
            value.Span.CopyTo(rest);
            rest = rest[value.Length..];
        }

        return tail;
    }

    /// <summary>Decodes the first value of a tail, and removes it from there.</summary>
    public static TailValue Take(ref ReadOnlyMemory<byte> tail)
    {
        ReadOnlySpan<byte> rest = tail.Span[1..];
        int length = (int)Varint.Take(ref rest);
        int start = tail.Length - rest.Length;
        TailValue first = new(tail.Span[0], tail.Slice(start, length));
        tail = tail[(start + length)..];
        return first;
    }

    public int CompareTo(TailValue other) =>
        Slot != other.Slot ? Slot.CompareTo(other.Slot) : Value.Span.SequenceCompareTo(other.Value.Span);
}
