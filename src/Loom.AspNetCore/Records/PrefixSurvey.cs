using Loom.Core.Model;
using Loom.Store.Model;

namespace Loom.AspNetCore.Records;

/// <summary>
/// Estimates which prefix takes most of the quota, so that the doctor can name the application that fills the store.
/// The index counts the keys of a prefix without reading them, and a few values at both ends give their average size.
/// </summary>
internal static class PrefixSurvey
{
    private const int MaxPrefixes = 500;
    private const int Samples = 4;
    private const int MaxDepth = 3;

    /// <summary>The bytes that the store keeps for each key beside the key and the value.</summary>
    private const int RecordBytes = 65;

    /// <summary>
    /// Returns the largest prefix if the data takes 80 percent of its quota or more. Returns null below that, or if
    /// this replica cannot be read.
    /// </summary>
    public static async Task<PrefixReport?> IfNearQuotaAsync(ILoomReplica store, CancellationToken token)
    {
        LoomStatus status = store.Status;
        if (status.QuotaBytes <= 0 || status.LiveBytes < 0.8 * status.QuotaBytes)
        {
            return null;
        }

        try
        {
            return await FindLargestAsync(store, token) is { } largest
                ? new PrefixReport(
                    PrintableKey.Escape(largest.Prefix),
                    largest.Keys,
                    largest.Bytes,
                    store.WritersOf(KeyRange.Prefix(largest.Prefix))
                )
                : null;
        }
        catch (LoomException error)
        {
            // Do not fail the report, because its other findings say why the replica cannot be read.
            store.DroppedErrors.Note(error, "find the largest prefix");
            return null;
        }
    }

    /// <summary>
    /// Finds the prefix with the most bytes. It descends to a longer prefix as long as that still has four fifths of
    /// the bytes, for example from "tenants/" to "tenants/acme/".
    /// </summary>
    private static async Task<Share?> FindLargestAsync(ILoomStore store, CancellationToken token)
    {
        Share? largest = await LargestBelowAsync(store, [], token);
        for (int depth = 1; depth < MaxDepth && largest is not null; depth++)
        {
            Share? inner = await LargestBelowAsync(store, largest.Prefix, token);
            if (inner is null || inner.Bytes < 0.8 * largest.Bytes || inner.Prefix[^1] is not ((byte)'/' or (byte)':'))
            {
                break;
            }

            largest = inner;
        }

        return largest;
    }

    private static async Task<Share?> LargestBelowAsync(ILoomStore store, byte[] outer, CancellationToken token)
    {
        Share? largest = null;
        KeyRange rest = outer.Length == 0 ? KeyRange.All : KeyRange.Prefix(outer);
        for (int seen = 0; seen < MaxPrefixes; seen++)
        {
            RangeQuery next = new(rest)
            {
                Limit = 1,
                KeysOnly = true,
                SkipsCount = true,
            };
            if ((await store.RangeAsync(next, ReadConsistency.Local, token)).KeyValues is not [var first])
            {
                break;
            }

            // A key that is a prefix of others, such as "orders" beside "orders/1", must not swallow them.
            byte[] prefix = first.Key[..KeyPrefix.LengthOf(first.Key.Span, outer.Length)].ToArray();
            bool isAlone = prefix.Length == first.Key.Length;
            KeyRange range = new(first.Key, isAlone ? (byte[])[.. prefix, 0] : KeyRange.Prefix(prefix).End);
            Share share = await WeighAsync(store, prefix, range, token);
            largest = largest?.Bytes >= share.Bytes ? largest : share;
            if (range.End.Span is [0])
            {
                break;
            }

            rest = rest with { Start = range.End };
        }

        return largest;
    }

    private static async Task<Share> WeighAsync(
        ILoomStore store,
        byte[] prefix,
        KeyRange range,
        CancellationToken token
    )
    {
        RangeQuery front = new(range) { Limit = Samples };
        RangeResult first = await store.RangeAsync(front, ReadConsistency.Local, token);
        RangeResult last = await store.RangeAsync(
            front with
            {
                SortOrder = SortOrder.Descend,
            },
            ReadConsistency.Local,
            token
        );
        double average = first
            .KeyValues.Concat(last.KeyValues)
            .Select(pair => pair.Key.Length + pair.Value.Length)
            .DefaultIfEmpty()
            .Average();
        return new Share(prefix, first.TotalCount, (long)(first.TotalCount * (average + RecordBytes)));
    }

    private sealed record Share(byte[] Prefix, long Keys, long Bytes);
}

/// <summary>The prefix under which most of the data lies.</summary>
/// <param name="Prefix">The prefix as printable text.</param>
/// <param name="Keys">How many live keys it has.</param>
/// <param name="Bytes">An estimate of what they take of the quota.</param>
/// <param name="Users">The users without the role root that may write there.</param>
internal sealed record PrefixReport(string Prefix, long Keys, long Bytes, IReadOnlyList<string> Users);
