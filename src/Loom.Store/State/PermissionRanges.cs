using System.Collections.Immutable;
using Loom.Core.Model;

namespace Loom.Store.State;

/// <summary>
/// The keys that a set of permissions allows to be read, and those that it allows to be written. A range is permitted
/// if it lies in the union of the permissions, even if no single one covers it.
/// </summary>
/// <remarks>
/// Invariant: the spans ascend, and neither touch nor overlap. So a permitted range always lies within one span.
/// </remarks>
internal sealed class PermissionRanges
{
    private readonly Span[] reads;
    private readonly Span[] writes;

    private PermissionRanges(Span[] reads, Span[] writes)
    {
        this.reads = reads;
        this.writes = writes;
    }

    public static PermissionRanges Of(IReadOnlyList<Permission> permissions) =>
        new(Union(permissions, PermissionKind.Read), Union(permissions, PermissionKind.Write));

    public bool MayRead(KeyRange range) => Contains(reads, range);

    public bool MayWrite(KeyRange range) => Contains(writes, range);

    /// <summary>Returns whether each of these keys may be read.</summary>
    public bool MayReadAll(ImmutableSortedSet<ReadOnlyMemory<byte>> keys) => ContainsAll(reads, keys);

    /// <summary>Returns whether each of these keys may be written.</summary>
    public bool MayWriteAll(ImmutableSortedSet<ReadOnlyMemory<byte>> keys) => ContainsAll(writes, keys);

    private static Span[] Union(IReadOnlyList<Permission> permissions, PermissionKind kind)
    {
        List<Span> spans = [];
        foreach (Permission permission in permissions)
        {
            if (permission.Kind == kind || permission.Kind == PermissionKind.ReadWrite)
            {
                spans.Add(Span.Of(permission.Range));
            }
        }

        spans.Sort(static (x, y) => x.Start.Span.SequenceCompareTo(y.Start.Span));
        List<Span> union = [];
        foreach (Span span in spans)
        {
            if (union.Count > 0 && union[^1].Reaches(span.Start.Span))
            {
                union[^1] = union[^1].Through(span);
            }
            else
            {
                union.Add(span);
            }
        }

        return [.. union];
    }

    /// <summary>
    /// Returns whether all of <paramref name="keys"/> lie in the permitted key ranges <paramref name="spans"/>. It
    /// steps from range to range and not from key to key, because callers decide how many keys a lease has, and this
    /// runs for each put that names the lease.
    /// </summary>
    private static bool ContainsAll(Span[] spans, ImmutableSortedSet<ReadOnlyMemory<byte>> keys)
    {
        if (keys.Count == 0)
        {
            return true;
        }

        ReadOnlyMemory<byte> key = keys.Min,
            last = keys.Max;
        while (true)
        {
            int at = LastFrom(spans, key.Span);
            if (at < 0 || !spans[at].Covers(KeyRange.Single(key)))
            {
                return false;
            }

            if (spans[at].Covers(KeyRange.Single(last)))
            {
                return true;
            }

            // The last key lies beyond this span, so there is a first key beyond it.
            int next = keys.IndexOf(spans[at].End);
            key = keys[next >= 0 ? next : ~next];
        }
    }

    /// <summary>
    /// Returns whether <paramref name="range"/> lies within one of the permitted key ranges <paramref name="spans"/>.
    /// Even an empty range must start in one.
    /// </summary>
    private static bool Contains(Span[] spans, KeyRange range) =>
        LastFrom(spans, range.Start.Span) is >= 0 and int at && spans[at].Covers(range);

    /// <summary>
    /// Returns the position of the last permitted key range that starts at or before the key <paramref name="start"/>,
    /// or -1 if there is none.
    /// </summary>
    private static int LastFrom(Span[] spans, ReadOnlySpan<byte> start)
    {
        int low = 0,
            high = spans.Length;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (spans[middle].Start.Span.SequenceCompareTo(start) <= 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low - 1;
    }

    /// <summary>A contiguous range of permitted keys.</summary>
    /// <param name="Start">The first key.</param>
    /// <param name="End">The first key after the span. It is unused if <see cref="IsOpen"/> is true.</param>
    /// <param name="IsOpen">True if the span has no end.</param>
    private readonly record struct Span(ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> End, bool IsOpen)
    {
        public static Span Of(KeyRange range)
        {
            if (range.IsOpenEnded())
            {
                return new(range.Start, default, IsOpen: true);
            }

            // The smallest key after a key is that key with a zero byte appended.
            byte[]? next = range.IsSingle ? [.. range.Start.Span, 0] : null;
            return new(range.Start, next ?? range.End, IsOpen: false);
        }

        /// <summary>
        /// Returns whether a key range that starts at <paramref name="key"/> would touch or overlap this permitted
        /// range.
        /// </summary>
        public bool Reaches(ReadOnlySpan<byte> key) => IsOpen || key.SequenceCompareTo(End.Span) <= 0;

        public Span Through(in Span next) =>
            IsOpen || next.IsOpen ? new(Start, default, IsOpen: true)
            : next.End.Span.SequenceCompareTo(End.Span) > 0 ? this with { End = next.End }
            : this;

        /// <summary>
        /// Returns whether this permitted key range covers <paramref name="range"/>, which must not start before it.
        /// </summary>
        public bool Covers(KeyRange range) =>
            IsOpen
            || (
                range.Start.Span.SequenceCompareTo(End.Span) < 0
                && (range.IsSingle || (!range.IsOpenEnded() && range.End.Span.SequenceCompareTo(End.Span) <= 0))
            );
    }
}
