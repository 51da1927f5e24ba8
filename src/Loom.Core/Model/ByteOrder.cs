namespace Loom.Core.Model;

/// <summary>Compares keys as sequences of unsigned bytes, which is the only order of keys in Loom (rule T4).</summary>
internal sealed class ByteOrder : IComparer<ReadOnlyMemory<byte>>
{
    public static readonly ByteOrder Instance = new();

    public int Compare(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y) => x.Span.SequenceCompareTo(y.Span);
}

/// <summary>Tests keys against ranges in etcd's encoding (see <see cref="KeyRange"/>).</summary>
internal static class KeyRangeOrder
{
    /// <summary>Returns whether a range has no upper bound, which is encoded as an end of one zero byte.</summary>
    public static bool IsOpenEnded(this KeyRange range) => range.End.Length == 1 && range.End.Span[0] == 0;

    public static bool Contains(this KeyRange range, ReadOnlySpan<byte> key)
    {
        if (range.IsSingle)
        {
            return key.SequenceEqual(range.Start.Span);
        }

        return key.SequenceCompareTo(range.Start.Span) >= 0
            && (range.IsOpenEnded() || key.SequenceCompareTo(range.End.Span) < 0);
    }

    /// <summary>Returns whether a key may be in both ranges.</summary>
    public static bool Overlaps(this KeyRange range, KeyRange other) =>
        range.Contains(other.Start.Span) || other.Contains(range.Start.Span);

    /// <summary>Returns whether another range starts and ends inside this one.</summary>
    public static bool Covers(this KeyRange range, KeyRange inner) =>
        range.Contains(inner.Start.Span)
        && (
            inner.IsSingle
            || range.IsOpenEnded()
            || (!inner.IsOpenEnded() && inner.End.Span.SequenceCompareTo(range.End.Span) <= 0)
        );

    /// <summary>Returns whether no key can be in the range. Such a range is valid.</summary>
    public static bool IsEmpty(this KeyRange range) =>
        !range.IsSingle && !range.IsOpenEnded() && range.End.Span.SequenceCompareTo(range.Start.Span) <= 0;
}
