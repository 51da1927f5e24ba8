using Loom.Core.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// Estimates the bytes of memory that a response takes, from the index alone. It reads no record and keeps nothing,
/// however large the response is, because it runs for responses that were just refused for their size, perhaps many at
/// a time.
/// </summary>
internal static class RangeWeight
{
    /// <summary>
    /// Estimates the bytes of memory that the response to a range query takes. If a sort decides which keys pass the
    /// limit, each is assumed to be as large as the largest.
    /// </summary>
    public static long Of(RangeQuery query, in ReadView state)
    {
        if (query.CountOnly)
        {
            return 0;
        }

        if (query.Scan is not null)
        {
            return Math.Max(query.MaxBytes, ScanStep.ResponseBytes);
        }

        if (query.Source != RangeSource.Keys)
        {
            // Only the read itself can size the records of an index, and it has stopped at its limit.
            return query.MaxBytes;
        }

        bool isChosen = RangeRule.IsChosen(query);
        Scale scale = new(query.KeysOnly && query.SortTarget != SortTarget.Value, isChosen ? 0 : query.Limit);
        state.Visit(query.Range, query.Revision.Number, ref scale, query.SortOrder == SortOrder.Descend);
        long cut =
            isChosen && query.Limit > 0 && query.SortTarget != SortTarget.Value
                ? Math.Min(query.Limit, scale.Keys) * scale.Largest
                : scale.Bytes;
        return Math.Min(cut, scale.Bytes) + (isChosen ? (scale.Keys * RangeReads.ChosenBytes) + scale.CopiedBytes : 0);
    }

    /// <summary>
    /// Estimates the bytes of memory that the response to a read-only transaction takes, by its larger branch.
    /// </summary>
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

        /// <summary>The bytes of the keys that a sort or a filter copies, in a query for keys only.</summary>
        public long CopiedBytes { get; private set; }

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
            CopiedBytes += isKeysOnly ? key.Length : 0;
            Largest = Math.Max(Largest, bytes);
            return ++Keys != limit;
        }
    }
}
