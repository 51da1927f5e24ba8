using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// What a response holds in memory, about, by what the index knows. Nothing is read and nothing is kept, however large
/// it is: this runs for responses that were just refused for their size, and many may be at a time.
/// </summary>
internal static class RangeWeight
{
    /// <summary>
    /// Of a query. Where a sort decides what the limit lets through, as many as those of the largest pairs.
    /// </summary>
    public static long Of(RangeQuery query, in ReadView state)
    {
        if (query.CountOnly)
        {
            return 0;
        }

        bool isChosen = RangeRule.IsChosen(query);
        Scale scale = new(query.KeysOnly && query.SortTarget != SortTarget.Value, isChosen ? 0 : query.Limit);
        state.Visit(query.Range, query.Revision.Number, ref scale, query.SortOrder == SortOrder.Descend);
        long cut =
            isChosen && query.Limit > 0 && query.SortTarget != SortTarget.Value
                ? Math.Min(query.Limit, scale.Keys) * scale.Largest
                : scale.Bytes;
        return Math.Min(cut, scale.Bytes) + (isChosen ? scale.Keys * RangeReads.ChosenBytes : 0);
    }

    /// <summary>Of a read-only transaction: of its larger branch.</summary>
    public static long Of(Transaction transaction, in ReadView state) =>
        Math.Max(Of(transaction.Success, state), Of(transaction.Failure, state));

    private static long Of(IReadOnlyList<Operation> ranges, in ReadView state)
    {
        long bytes = 0;
        foreach (Operation operation in ranges)
        {
            bytes += operation is RangeOperation range ? Of(range.Query, state) : 0;
        }

        return bytes;
    }

    private struct Scale(bool isKeysOnly, long limit) : IKeyVisitor
    {
        public long Bytes { get; private set; }

        public long Largest { get; private set; }

        public long Keys { get; private set; }

        public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
        {
            long bytes =
                ResponseBound.PairBytes
                + (
                    isKeysOnly ? key.Length
                    : head.Mark.Bytes > 0 ? head.Mark.Bytes
                    : ResponseBound.GuessedBytes
                );
            Bytes += bytes;
            Largest = Math.Max(Largest, bytes);
            return ++Keys != limit;
        }
    }
}
