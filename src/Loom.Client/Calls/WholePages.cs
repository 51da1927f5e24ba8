using Loom.Client.Protos;
using Loom.Client.Translation;
using Loom.Core.Model;

namespace Loom.Client.Calls;

/// <summary>
/// Reads a range from a server, which returns fewer keys than the limit if it cannot hold them all. The rest is then
/// read at the same revision. So a limit means the same on a client as on a replica, and no code above this class can
/// take a short page for the end of its range.
/// </summary>
internal static class WholePages
{
    public static async ValueTask<RangeResult> ReadAsync(
        CallerCalls calls,
        RangeQuery query,
        ReadConsistency consistency,
        CancellationToken cancellationToken
    )
    {
        RangeResult first = await ReadPartAsync(calls, query, consistency, cancellationToken).ConfigureAwait(false);
        if (!first.HasMore || !query.IsPage || first.KeyValues.Count == 0 || first.KeyValues.Count >= query.Limit)
        {
            return first;
        }

        List<KeyValue> pairs = [.. first.KeyValues];
        Revision revision = query.Revision.Number > 0 ? query.Revision : first.Revision;
        bool hasMore = true;
        while (hasMore && pairs.Count < query.Limit)
        {
            if (Behind(query, pairs[^1].Key) is not { } range)
            {
                hasMore = false;
                break;
            }

            RangeQuery rest = query with { Range = range, Limit = query.Limit - pairs.Count, Revision = revision };
            RangeResult part = await ReadPartAsync(calls, rest, ReadConsistency.AtLeast(revision), cancellationToken)
                .ConfigureAwait(false);
            pairs.AddRange(part.KeyValues);
            hasMore = part is { HasMore: true, KeyValues.Count: > 0 };
        }

        return first with
        {
            KeyValues = pairs,
            HasMore = hasMore,
            TotalCount = query.SkipsCount ? pairs.Count : first.TotalCount,
        };
    }

    /// <summary>Returns the part of a query's range behind one of its keys, or null if no key can be there.</summary>
    private static KeyRange? Behind(RangeQuery query, ReadOnlyMemory<byte> key)
    {
        if (query.SortOrder == SortOrder.Descend)
        {
            // The smallest key would mean "no end" as the end of a range.
            return key.Span is [0] ? null : query.Range with { End = key };
        }

        // The store refuses a start that is longer than a key may be. No other key starts with one of the max length.
        ReadOnlyMemory<byte> next =
            key.Length < OperationLimits.MaxKeyBytes ? (byte[])[.. key.Span, 0] : KeyRange.Prefix(key).End;
        return next.Span is [0] ? null : query.Range with { Start = next };
    }

    private static async ValueTask<RangeResult> ReadPartAsync(
        CallerCalls calls,
        RangeQuery query,
        ReadConsistency consistency,
        CancellationToken cancellationToken
    )
    {
        ReadRequest read = OperationRequests.Read(new RangeOperation(query), query.MaxBytes);
        ReadResponse response = await calls.ReadAsync(read, consistency, cancellationToken).ConfigureAwait(false);
        return ClientTranslation.Result(response.Range, new Revision(response.Revision));
    }
}
