using System.Runtime.CompilerServices;

namespace Loom.Core.Records;

/// <summary>Reads a range of keys of any size, in pages of bounded memory. The code calls each page a step.</summary>
internal static class Scan
{
    public const int MaxStepBytes = 8 << 20;

    // A caller may stop after a few records, so steps begin small. They grow, because each may be a request.
    private const int MaxStepKeys = 16_384;

    /// <summary>Streams all keys and values of a range, and reads them page by page.</summary>
    /// <param name="reader">The store, or a transaction.</param>
    /// <param name="query">The range. Its limit is the size of the first step. If it names no revision, each step reads
    /// the newest.</param>
    /// <param name="ct">Stops the reading.</param>
    public static async IAsyncEnumerable<KeyValue> PairsAsync(
        Reader reader,
        RangeQuery query,
        [EnumeratorCancellation] CancellationToken ct
    )
    {
        reader = reader.Pinned();
        for (RangeQuery? next = query; next is not null; )
        {
            RangeResult step = await StepAsync(reader, next, ReadConsistency.Local, ct).ConfigureAwait(false);
            foreach (KeyValue pair in step.KeyValues)
            {
                yield return pair;
            }

            next = After(next, step);
        }
    }

    /// <summary>
    /// Returns the query for the page of keys that follows the page <paramref name="step"/>, or null if that page was
    /// the last one.
    /// </summary>
    public static RangeQuery? After(RangeQuery query, RangeResult step) =>
        !step.HasMore
            ? null
            : query with
            {
                Range = Behind(query.Range, step.KeyValues[^1].Key, query.SortOrder == SortOrder.Descend),
                Limit = Math.Min(2 * step.KeyValues.Count, MaxStepKeys),
            };

    /// <summary>Returns the part of a range that comes after one of its keys, in the direction of the scan.</summary>
    public static KeyRange Behind(KeyRange range, ReadOnlyMemory<byte> key, bool isDescending) =>
        isDescending ? range with { End = key } : range with { Start = (byte[])[.. key.Span, 0] };

    /// <summary>
    /// Reads one page of a range. If the values are too large for a page, it retries with fewer keys.
    /// </summary>
    public static async ValueTask<RangeResult> StepAsync(
        Reader reader,
        RangeQuery query,
        ReadConsistency consistency,
        CancellationToken ct
    )
    {
        for (long keys = query.Limit; ; keys = Math.Max(1, keys / 4))
        {
            try
            {
                RangeQuery step = query with
                {
                    Limit = keys,
                    SkipsCount = true,
                    MaxBytes = keys == 1 ? 0 : MaxStepBytes,
                };
                return await reader.RangeAsync(step, consistency, ct).ConfigureAwait(false);
            }
            catch (LoomException large) when (large.Code == LoomErrorCode.ResponseTooLarge && keys > 1)
            {
                // The values are large, so fewer fit.
            }
        }
    }
}
