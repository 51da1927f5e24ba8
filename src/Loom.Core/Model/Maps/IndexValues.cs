namespace Loom.Core.Model;

/// <summary>The values that one record has in one index, each as <c>KeyFormat</c> writes it.</summary>
internal sealed record IndexValues(IReadOnlyList<ReadOnlyMemory<byte>> Values)
{
    /// <summary>The max sum of <see cref="Bytes"/> over all indexes of a map. The store keeps that length in 16 bits.</summary>
    public const int MaxBytes = ushort.MaxValue;

    /// <summary>The bytes that the store needs for these values.</summary>
    public long Bytes => Values.Sum(static value => (long)BytesOf(value.Length));

    /// <summary>Whether the record lacks a member whose default is not known.</summary>
    public bool IsUnknown => Values is [var only] && only.Span.SequenceEqual(MapKeys.UnknownValue.Span);

    /// <summary>Returns the stored size of a value: a byte for its index, its length as a varint, and the value.</summary>
    public static int BytesOf(int length) => 2 + (int.Log2(length) / 7) + length;

    public bool SetEquals(IEnumerable<ReadOnlyMemory<byte>> others) =>
        new SortedSet<ReadOnlyMemory<byte>>(Values, ByteOrder.Instance).SetEquals(others);
}
