using Loom.Core.Model;

namespace Loom.Jobs;

/// <summary>
/// A place in a list of jobs that is sorted newest first, from which the next page continues. Jobs that have changed in
/// the same revision are in the order of their keys.
/// </summary>
/// <param name="Revision">The mod revision of the last job that was listed, or 0 at the top of the list.</param>
/// <param name="Key">The key of that job.</param>
internal readonly record struct ListPosition(long Revision, ReadOnlyMemory<byte> Key)
{
    public static ListPosition Top => default;

    public static IComparer<ListPosition> Order { get; } =
        Comparer<ListPosition>.Create(
            static (one, other) =>
                one.Revision == other.Revision
                    ? one.Key.Span.SequenceCompareTo(other.Key.Span)
                    : other.Revision.CompareTo(one.Revision)
        );

    public static ListPosition Of(KeyValue pair) => new(pair.ModRevision.Number, pair.Key);

    /// <summary>
    /// Returns the queries for the keys of a range that follow this position: first the rest of its revision, and then
    /// all older ones.
    /// </summary>
    public IEnumerable<RangeQuery> QueriesForRest(RangeQuery query)
    {
        RangeQuery sorted = query with { SortTarget = SortTarget.Mod, SortOrder = SortOrder.Descend };
        if (Revision <= 0)
        {
            yield return sorted;
            yield break;
        }

        // The position may be that of a job in another folder, and so lie before or behind the range.
        bool isBefore = Key.Span.SequenceCompareTo(query.Range.Start.Span) < 0;
        KeyRange rest = isBefore ? query.Range : query.Range with { Start = JobReads.After(Key) };
        if (!rest.IsEmpty())
        {
            yield return sorted with
            {
                Range = rest,
                MinModRevision = new(Revision),
                MaxModRevision = new(Revision),
            };
        }

        if (Revision > 1)
        {
            yield return sorted with
            {
                MaxModRevision = new(Revision - 1),
            };
        }
    }
}
