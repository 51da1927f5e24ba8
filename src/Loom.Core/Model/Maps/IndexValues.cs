namespace Loom.Core.Model;

/// <summary>The values that one record has in one index, each as <c>KeyFormat</c> writes it.</summary>
internal sealed record IndexValues(IReadOnlyList<ReadOnlyMemory<byte>> Values)
{
    /// <summary>The max sum of <see cref="Bytes"/> over all indexes of a map object. The store holds 64 KiB.</summary>
    public const int MaxBytes = 60_000;

    /// <summary>About the bytes that the store needs for these values.</summary>
    public long Bytes => Values.Sum(static value => 2L + value.Length);

    /// <summary>Whether the record lacks a member whose default is not known.</summary>
    public bool IsUnknown => Values is [var only] && only.Span.SequenceEqual(MapKeys.UnknownValue.Span);

    public bool SetEquals(IEnumerable<ReadOnlyMemory<byte>> others) =>
        new SortedSet<ReadOnlyMemory<byte>>(Values, ByteOrder.Instance).SetEquals(others);
}
