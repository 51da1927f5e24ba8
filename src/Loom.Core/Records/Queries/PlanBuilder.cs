using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Builds one <see cref="QueryPlan"/>: its ranges, how far they are in the query's order, and where a cursor lies in them.</summary>
/// <param name="query">The query.</param>
/// <param name="index">The index, or null for the keys.</param>
/// <param name="parts">The terms by which the keys or the entries are sorted.</param>
/// <param name="all">The range of all keys or entries.</param>
/// <param name="conditions">The conditions that must all hold.</param>
/// <param name="constraints">The ways to read those.</param>
internal sealed class PlanBuilder(
    StoreQuery query,
    IndexLayout? index,
    Term[] parts,
    KeyRange all,
    Term[] conditions,
    Constraint[] constraints
)
{
    private const int MaxRanges = 100_000;

    /// <summary>A long list may be combined with a short one of this length, such as a few states.</summary>
    private const int RangesForEachValue = 8;

    private readonly PartRanges ranges = new(all, isIndex: index is not null);
    private readonly HashSet<Term> served = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<Term> guaranteed = new(ReferenceEqualityComparer.Instance);

    // The number of leading parts that have one value in each range.
    private int fixedParts;

    // For each of the leading sort keys by which a range is sorted, the position of its part.
    private readonly List<int> sortedParts = [];
    private bool? isDescending;

    private RowOrder Order => query.Order;

    /// <summary>Notes that a condition narrows what is read, and whether all that is read meets it.</summary>
    public void NoteServed(Term condition, bool isExact)
    {
        served.Add(condition);
        if (isExact)
        {
            guaranteed.Add(condition);
        }
    }

    public QueryPlan Build()
    {
        Narrow();
        bool isInOrder = MatchOrder();
        bool descends = isDescending ?? Order.IsIdDescending;
        List<ScanRange> found =
        [
            .. ranges
                .Prefixes.Select(prefix => BehindCursor(prefix, isInOrder, descends))
                .Where(range => !range.Keys.IsEmpty()),
        ];
        if (descends)
        {
            found.Reverse();
        }

        bool isEmpty = found.Count == 0 || query.Filter is { Kind: TermKind.Constant };
        bool hasRepeats =
            index?.Definition.Selector.Each is not null
            && (found.Count > 1 || parts.Skip(fixedParts).Any(ReadsElement));

        // Even a query that nothing can match reads once, which checks its rights and gives it a revision.
        ScanRange[] read = isEmpty ? [new(all.Start.ToArray(), [.. all.Start.Span, 0])] : [.. found];
        TieOrder? ties =
            isDescending is not null && !isInOrder && !hasRepeats && !isEmpty && query.Grouping is null
                ? TiesBehind(sortedParts.Count, sortedParts.Max() + 1, !descends)
                : null;
        bool hasOnlyMatches = guaranteed.IsSupersetOf(conditions);
        return new(index, read, served)
        {
            Ties = ties,
            Cursor = ties is null ? null : CursorParts(),
            IsDescending = descends,
            SortedKeys =
                query.Grouping is not null ? 0
                : isInOrder || query.IsUnordered ? Order.Keys.Length + 1
                : sortedParts.Count,
            HasRepeats = hasRepeats,
            ServesAll = served.IsSupersetOf(conditions),
            HasOnlyMatches = hasOnlyMatches,
            IsExact = !isEmpty && !hasRepeats && query.After is null && hasOnlyMatches,
            IsUnique =
                isEmpty
                || (
                    fixedParts == parts.Length
                    && index?.Definition.IsUnique != false
                    && !ranges.Prefixes.Exists(HasNull)
                ),
        };
    }

    private static bool ReadsElement(Term part) =>
        part.Has(static term => term.Kind is TermKind.Element or TermKind.ElementName);

    private static bool HasNull(byte[][] prefix) => Array.Exists(prefix, static part => MapKeys.HasNull(part));

    private void Narrow()
    {
        for (; fixedParts < parts.Length; fixedParts++)
        {
            Constraint[] limits = Array.FindAll(constraints, one => one.Subject.Equals(parts[fixedParts]));
            Constraint? values = limits.Where(one => one.Kind == ConstraintKind.OneOf).MinBy(one => one.Values.Length);
            if (
                values is not null
                && ranges.TryFix(parts[fixedParts], values.Values, MaxRangesWith(values.Values.Length))
            )
            {
                NoteServed(values.Condition, isExact: true);
                continue;
            }

            foreach (Constraint limit in limits)
            {
                if (ranges.TryBound(limit, out bool isExact))
                {
                    NoteServed(limit.Condition, isExact);
                }
            }

            return;
        }
    }

    /// <summary>Returns the max number of ranges after a further list. Each costs a seek, so they may grow only as the lists do.</summary>
    private long MaxRangesWith(int values) =>
        query.TakesFewRanges || index?.Definition.Selector.Each is not null
            ? ScanRequest.MaxRanges
            : Math.Clamp(
                RangesForEachValue * Math.Max(values, ranges.Prefixes.Count),
                ScanRequest.MaxRanges,
                MaxRanges
            );

    /// <summary>Finds the sort keys by which each range is sorted, and returns whether it is in the very order of the results.</summary>
    private bool MatchOrder()
    {
        int next = fixedParts;
        foreach (SortKey key in Order.Keys)
        {
            // A key that is fixed, or that an earlier key repeats, cannot disturb the order.
            if (Array.IndexOf(parts, key.Term, 0, next) is >= 0 and var known)
            {
                sortedParts.Add(known);
            }
            else if (
                next < parts.Length
                && parts[next].Equals(key.Term)
                && ranges.IsSorted(key.Term)
                && isDescending != !key.IsDescending
            )
            {
                isDescending = key.IsDescending;
                sortedParts.Add(next++);
            }
            else
            {
                return false;
            }
        }

        // Entries with equal values are in the order of their ids.
        return (index is null || next == parts.Length) && isDescending != !Order.IsIdDescending;
    }

    /// <summary>Finds how far the sort goes on in one direction among ties, or returns null if it does not.</summary>
    /// <param name="key">The number of sort keys that tie.</param>
    /// <param name="equalParts">The number of parts that are equal then.</param>
    /// <param name="descends">The direction.</param>
    private TieOrder? TiesBehind(int key, int equalParts, bool descends)
    {
        if (index is null && equalParts == parts.Length)
        {
            return null;
        }

        int part = equalParts;
        for (; key < Order.Keys.Length; key++)
        {
            SortKey next = Order.Keys[key];
            if (Array.IndexOf(parts, next.Term, 0, part) >= 0)
            {
                continue;
            }

            if (
                part == parts.Length
                || !parts[part].Equals(next.Term)
                || !ranges.IsSorted(next.Term)
                || next.IsDescending != descends
            )
            {
                break;
            }

            part++;
        }

        TieOrder ties = new(all.Start.Length, equalParts, part, key);
        return key == Order.Keys.Length && (index is null || part == parts.Length) && Order.IsIdDescending == descends
                ? ties with
                {
                    SortedKeys = key + 1,
                    SortsIds = true,
                }
            : part > equalParts ? ties with { Next = TiesBehind(key, part, !descends) }
            : null;
    }

    /// <summary>Returns the range of a prefix, without the positions that are known to come before the query's cursor.</summary>
    private ScanRange BehindCursor(byte[][] prefix, bool isInOrder, bool descends)
    {
        ScanRange range = ranges.RangeOf(prefix);
        if (query.After is not { } after || PositionOf(after, prefix, isInOrder) is not { } position)
        {
            return range;
        }

        // The place itself stays in the range, and so do its ties. The scan leaves out what it must.
        byte[] end = PartRanges.Behind(position);
        return descends ? range.Before(end) : range.From(position);
    }

    /// <inheritdoc cref="QueryPlan.Cursor"/>
    private byte[]?[]? CursorParts()
    {
        if (query.After is not { } after || !PartRanges.Fits(Scalar.OfText(after.Id)))
        {
            return null;
        }

        byte[]?[] cursor = [.. new byte[]?[parts.Length], after.Id];
        for (int part = 0; part < parts.Length; part++)
        {
            if (Array.FindIndex(Order.Keys, key => key.Term.Equals(parts[part])) is >= 0 and var key)
            {
                if (!ranges.CanEncode(parts[part], after.Values[key]))
                {
                    return null;
                }

                cursor[part] = ranges.Encode(after.Values[key]);
            }
        }

        return cursor;
    }

    /// <summary>Returns the leading parts that a place would have in the range of a prefix, or null if that is not known.</summary>
    private byte[]? PositionOf(RowPlace place, byte[][] prefix, bool isInOrder)
    {
        List<byte[]> known = [.. prefix];
        for (int i = 0; i < sortedParts.Count; i++)
        {
            byte[]? value = ranges.CanEncode(parts[sortedParts[i]], place.Values[i])
                ? ranges.Encode(place.Values[i])
                : null;
            if (value is not null && sortedParts[i] == known.Count)
            {
                known.Add(value);
            }
            else if (value is null || !value.AsSpan().SequenceEqual(known[sortedParts[i]]))
            {
                isInOrder = false;
                break;
            }
        }

        if (
            isInOrder
            && PartRanges.Fits(Scalar.OfText(place.Id))
            && (index is not null || known.Count == prefix.Length)
        )
        {
            return ranges.PositionOf(index is null ? [place.Id] : [.. known, place.Id]);
        }

        return known.Count > prefix.Length ? ranges.PositionOf([.. known]) : null;
    }
}
