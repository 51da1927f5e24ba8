using Grpc.Core;
using Loom.AspNetCore.Etcd.Translation;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Wire = Loom.Client.Protos.Etcd;

namespace Loom.AspNetCore.Etcd;

/// <summary>
/// One call of RangeStream: a range in key order, read and sent in chunks, all at the revision of the first. A chunk is a
/// small response, so it takes nothing of the budget. Only a larger pair waits for memory, and goes alone.
/// </summary>
/// <remarks>
/// The store authorizes each chunk, the first one for the whole range. Nothing holds the revision: when compaction passes
/// it, the next chunk fails, as in etcd.
/// </remarks>
internal sealed class RangeChunks(
    ILoomReplica store,
    HeaderSource headers,
    ResponseBudget budget,
    IServerStreamWriter<Wire.RangeStreamResponse> stream,
    ServerCallContext context
)
{
    // Aims below the bound, so that pairs of mixed sizes are seldom read twice.
    private const int AimBytes = ResponseBudget.SmallBytes * 3 / 4;

    private RangeQuery rest = new(default(KeyRange));
    private Revision? current;
    private long limit;
    private long sent;
    private long pairsPerChunk = 16;

    /// <param name="query">In key order, without filters.</param>
    /// <param name="readFirst">Reads with the consistency that the client asked for.</param>
    public async Task SendAsync(RangeQuery query, Func<RangeQuery, ValueTask<RangeResult>> readFirst)
    {
        limit = query.Limit > 0 ? query.Limit : long.MaxValue;
        rest = query with { SkipsCount = true, MaxBytes = ResponseBudget.SmallBytes };
        while (await SendChunkAsync(current is null ? readFirst : ReadHereAsync))
        {
            // A client that takes all at once would hold this thread of the pool until the end.
            await Task.Yield();
            context.CancellationToken.ThrowIfCancellationRequested();
        }
    }

    private ValueTask<RangeResult> ReadHereAsync(RangeQuery query) =>
        store.RangeAsync(query, ReadConsistency.Local, CancellationToken.None);

    /// <returns>False: that was the last one.</returns>
    private async Task<bool> SendChunkAsync(Func<RangeQuery, ValueTask<RangeResult>> read)
    {
        while (true)
        {
            RangeQuery chunk = rest with { Limit = Math.Min(pairsPerChunk, limit - sent) };
            try
            {
                return await WriteAsync(await read(chunk));
            }
            catch (ResponseTooLargeException large) when (chunk.Limit == 1)
            {
                return await budget.HoldWhileAsync(context, large.Bytes, async bytes =>
                    await WriteAsync(await ReadHereAsync(chunk with { MaxBytes = bytes }))
                );
            }
            catch (ResponseTooLargeException large)
            {
                pairsPerChunk = Math.Clamp(chunk.Limit * AimBytes / Math.Max(1, large.Bytes), 1, chunk.Limit / 2);

                // The first read has waited for what the consistency promises.
                read = ReadHereAsync;
            }
        }
    }

    private async Task<bool> WriteAsync(RangeResult chunk)
    {
        current ??= chunk.Revision;
        sent += chunk.KeyValues.Count;
        bool mayHaveMore = chunk.HasMore && MoveBehind(chunk.KeyValues);
        bool isLast = !mayHaveMore || sent == limit;
        Wire.RangeResponse response = new();
        ResponseTranslation.Fill(response.Kvs, chunk.KeyValues);
        if (isLast)
        {
            long beyond = mayHaveMore ? (await ReadHereAsync(rest with { CountOnly = true })).TotalCount : 0;
            response.Header = headers.At(current.Value);
            response.Count = rest.CountOnly ? chunk.TotalCount : sent + beyond;
            response.More = beyond > 0;
        }

        await stream.WriteAsync(new Wire.RangeStreamResponse { RangeResponse = response }, context.CancellationToken);
        return !isLast;
    }

    /// <returns>False: the range ends there.</returns>
    private bool MoveBehind(IReadOnlyList<KeyValue> pairs)
    {
        long bytes = pairs.Sum(pair => (long)ResponseBound.PairBytes + ResponseBound.BytesOf(pair));
        pairsPerChunk = Math.Clamp(pairs.Count * AimBytes / bytes, 1, 2 * pairs.Count);

        // No key begins with one of the greatest length, and the store refuses a longer start.
        ReadOnlyMemory<byte> last = pairs[^1].Key;
        ReadOnlyMemory<byte> next =
            last.Length < OperationLimits.MaxKeyBytes ? (byte[])[.. last.Span, 0] : KeyRange.Prefix(last).End;
        rest = rest with
        {
            Range = rest.Range with { Start = next },
            Revision = rest.Revision.Number > 0 ? rest.Revision : current!.Value,
        };

        // A single zero means that no key can follow, or as the end that the range is open.
        return next.Span is not [0]
            && (rest.Range.End.Span is [0] || next.Span.SequenceCompareTo(rest.Range.End.Span) < 0);
    }
}
