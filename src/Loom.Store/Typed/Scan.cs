namespace Loom.Store.Typed;

/// <summary>Reads a range of any size from this replica, in steps of bounded memory.</summary>
internal static class Scan
{
    private const int MaxStepBytes = 8 << 20;

    // The store counts the rest of the range in each step, so steps grow.
    private const int MaxStepKeys = 16_384;

    /// <param name="reader">The store, or a transaction.</param>
    /// <param name="range">A range with a start and an end.</param>
    /// <param name="revision">The revision of all steps; 0: each step reads the newest.</param>
    /// <param name="isDescending">From the last key to the first.</param>
    /// <param name="keys">The keys of the first step.</param>
    public static IEnumerable<KeyValue> Pairs(Reader reader, KeyRange range, long revision, bool isDescending, int keys)
    {
        RangeQuery query = new(range)
        {
            Revision = new Revision(revision),
            SortOrder = isDescending ? SortOrder.Descend : SortOrder.None,
        };
        while (true)
        {
            RangeResult step = Step(reader, query, ref keys);
            foreach (KeyValue pair in step.Pairs)
            {
                yield return pair;
            }

            if (!step.More)
            {
                yield break;
            }

            query = query with { Range = Behind(query.Range, step.Pairs[^1].Key, isDescending) };
            keys = Math.Min(2 * keys, MaxStepKeys);
        }
    }

    /// <summary>What is left of a range after one of its keys.</summary>
    public static KeyRange Behind(KeyRange range, ReadOnlyMemory<byte> key, bool isDescending) =>
        isDescending ? range with { End = key } : range with { Start = (byte[])[.. key.Span, 0] };

    private static RangeResult Step(Reader reader, RangeQuery query, ref int keys)
    {
        while (true)
        {
            try
            {
                return reader.Range(query with { Limit = keys, MaxBytes = keys == 1 ? 0 : MaxStepBytes });
            }
            catch (LoomException large) when (large.Code == LoomErrorCode.ResponseTooLarge)
            {
                keys = Math.Max(1, keys / 4);
            }
        }
    }
}
