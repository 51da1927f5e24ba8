using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Core.Model;
using Loom.Etcd.Translation;
using Loom.Store.Mvcc;
using Wire = Loom.Etcd.Protos;

namespace Loom.Etcd.Services;

/// <summary>
/// Serves one call of RangeStream. It reads and sends a range in key order, in chunks that are all at the revision of
/// the first.
/// </summary>
/// <remarks>
/// <para>A chunk is a small response, so it takes nothing from the budget. Only a key-value pair that is larger than a
/// chunk waits for memory, and goes alone.</para>
/// <para>The store authorizes each chunk, and the first one for the whole range. Nothing pins the revision, so the next
/// chunk fails once compaction has passed it, as in etcd.</para>
/// </remarks>
internal sealed class RangeChunks(
    ILoomReplica store,
    HeaderSource headers,
    ResponseBudget budget,
    IServerStreamWriter<Wire.RangeStreamResponse> stream,
    ServerCallContext context
)
{
    // The target size of a chunk. It is below the limit, so that pairs of mixed sizes seldom have to be read twice.
    private const int AimBytes = ResponseBudget.SmallBytes * 3 / 4;

    private RangeQuery rest = new(default(KeyRange));
    private Revision? current;
    private long limit;
    private long sent;
    private long pairsPerChunk = 16;

    /// <summary>Reads a range of keys, and streams it to the client in several messages (chunks).</summary>
    /// <param name="query">The range, in key order and without filters.</param>
    /// <param name="readFirst">Reads the first chunk, with the consistency that the client asked for.</param>
    public async Task SendAsync(RangeQuery query, Func<RangeQuery, ValueTask<RangeResult>> readFirst)
    {
        limit = query.Limit > 0 ? query.Limit : long.MaxValue;
        rest = query with { SkipsCount = true, MaxBytes = ResponseBudget.SmallBytes };
        while (await SendChunkAsync(current is null ? readFirst : ReadHereAsync))
        {
            // Let other work go first. A client that reads fast would hold this pool thread until the end.
            await Task.Yield();
            context.CancellationToken.ThrowIfCancellationRequested();
        }
    }

    private ValueTask<RangeResult> ReadHereAsync(RangeQuery query) =>
        store.RangeAsync(query, ReadConsistency.Local, CancellationToken.None);

    /// <summary>
    /// Reads the next key-value pairs of the range, and sends them as one message (chunk). If they are too large, it
    /// reads fewer. Returns false if that was the last chunk.
    /// </summary>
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

                // A local read is enough now, because the first read has waited for the requested consistency.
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

    /// <summary>
    /// Moves the start of the unsent range past the pairs that were just read, and adapts the number of pairs per
    /// message to their size. Returns false if the range ends there.
    /// </summary>
    private bool MoveBehind(IReadOnlyList<KeyValue> pairs)
    {
        long bytes = pairs.Sum(pair => (long)ResponseBound.PairBytes + ResponseBound.BytesOf(pair));
        pairsPerChunk = Math.Clamp(pairs.Count * AimBytes / bytes, 1, 2 * pairs.Count);

        // The next key is usually the last one with a zero byte added. For a key of the max length the store would
        // refuse that start, and no other key starts with such a key, so skip its whole prefix.
        ReadOnlyMemory<byte> last = pairs[^1].Key;
        ReadOnlyMemory<byte> next =
            last.Length < OperationLimits.MaxKeyBytes ? (byte[])[.. last.Span, 0] : KeyRange.Prefix(last).End;
        rest = rest with
        {
            Range = rest.Range with { Start = next },
            Revision = rest.Revision.Number > 0 ? rest.Revision : current!.Value,
        };

        // A single zero byte means, as the next start, that no key can follow. As the end, it means that the range is
        // open.
        return next.Span is not [0]
            && (rest.Range.End.Span is [0] || next.Span.SequenceCompareTo(rest.Range.End.Span) < 0);
    }
}
