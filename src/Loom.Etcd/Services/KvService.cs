using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Etcd.Translation;
using Loom.Store.Mvcc;
using Wire = Loom.Etcd.Protos;

namespace Loom.Etcd.Services;

/// <summary>
/// Serves etcd's KV service. Each method translates its request, calls the store, and translates the result.
/// </summary>
/// <remarks>
/// <para>A call first runs with a small limit for its response. If the store reports a larger one, the call waits for
/// memory in the <see cref="ResponseBudget"/> and runs again.</para>
/// <para>A write gets no cancellation token, because cancelling would stop only the waiting. The store bounds that
/// itself (5 s and two election timeouts), and the client ends a call at its deadline.</para>
/// </remarks>
internal sealed class KvService(Callers callers, HeaderSource headers, ApiLimits limits, ResponseBudget responses)
    : Wire.KV.KVBase
{
    public override async Task<Wire.RangeResponse> Range(Wire.RangeRequest request, ServerCallContext context)
    {
        ILoomReplica store = callers.For(context);
        RangeQuery query = RequestTranslation.Range(request, ResponseBudget.PageBytes);
        RangeResult? result = null;
        long bytes;
        try
        {
            result = await ReadAsync(
                context,
                request.Serializable,
                (store, query, context),
                static (read, consistency) =>
                    read.store.RangeAsync(read.query, consistency, ReadCancellation.Of(read.query, read.context))
            );
            bytes = ResponseBound.BytesOf(result.KeyValues);
        }
        catch (ResponseTooLargeException large)
        {
            bytes = large.Bytes;
        }

        if (result is null || !responses.TryHold(context.GetHttpContext().Response, bytes))
        {
            // A read needs a little more memory than its result. With exactly that it would fail, and then wait for
            // twice as much, which may not fit beside a slow client's response.
            bytes += result is null ? 0 : bytes / 4;

            // Drop the result first, because a call that waits for memory must hold none.
            result = null;
            result = await ReadLargeAsync(store, query, bytes, context);
        }

        Wire.RangeResponse response = new() { Header = headers.At(result.Revision) };
        ResponseTranslation.Fill(response, result);
        return response;
    }

    /// <summary>
    /// Streams a range in chunks, as etcd 3.7 does. Like etcd, it accepts no order and no filter that would need the
    /// whole range in memory.
    /// </summary>
    public override Task RangeStream(
        Wire.RangeRequest request,
        IServerStreamWriter<Wire.RangeStreamResponse> responseStream,
        ServerCallContext context
    )
    {
        ILoomReplica store = callers.For(context);
        RangeQuery query = RequestTranslation.StreamedRange(request);
        return new RangeChunks(store, headers, responses, responseStream, context).SendAsync(query, first =>
            ReadAsync(context, request.Serializable, (store, first), static (read, consistency) =>
                read.store.RangeAsync(read.first, consistency, CancellationToken.None)
            )
        );
    }

    public override async Task<Wire.PutResponse> Put(Wire.PutRequest request, ServerCallContext context)
    {
        ILoomReplica store = callers.For(context);
        PutOperation put = RequestTranslation.Put(request);
        RequireSize(request);
        PutResult result = await store.PutAsync(put, CancellationToken.None);
        return ResponseTranslation.Put(request, result, headers.At(result.Revision));
    }

    public override async Task<Wire.DeleteRangeResponse> DeleteRange(
        Wire.DeleteRangeRequest request,
        ServerCallContext context
    )
    {
        ILoomReplica store = callers.For(context);
        DeleteOperation delete = RequestTranslation.Delete(request);
        RequireSize(request);
        DeleteResult result = delete is { IncludePrevious: true, Range.IsSingle: false }
            ? await DeleteAsync(store, delete, context)
            : await store.DeleteAsync(delete, CancellationToken.None);
        return ResponseTranslation.Delete(request, result, headers.At(result.Revision));
    }

    public override async Task<Wire.TxnResponse> Txn(Wire.TxnRequest request, ServerCallContext context)
    {
        ILoomReplica store = callers.For(context);
        Transaction transaction = RequestTranslation.Txn(request, limits.MaxTxnOperations, ResponseBudget.SmallBytes);
        RequireSize(request);
        TransactionResult result;
        try
        {
            bool isSerializable = RequestTranslation.IsSerializable(request);
            result = await ReadAsync(
                context,
                isSerializable,
                (store, transaction, context),
                static (read, consistency) =>
                    new ValueTask<TransactionResult>(
                        read.store.TransactAsync(
                            read.transaction,
                            consistency,
                            ReadCancellation.Of(read.transaction, read.context)
                        )
                    )
            );
        }
        catch (ResponseTooLargeException large)
        {
            result = await TransactLargeAsync(store, transaction, large.Bytes, context);
        }

        return ResponseTranslation.Txn(request, result, headers.At(result.Revision));
    }

    public override async Task<Wire.CompactionResponse> Compact(
        Wire.CompactionRequest request,
        ServerCallContext context
    )
    {
        ILoomReplica store = callers.For(context);
        Revision revision = await store.Maintenance.CompactAsync(
            new Revision(request.Revision),
            request.Physical,
            CancellationToken.None
        );
        return new Wire.CompactionResponse { Header = headers.At(revision) };
    }

    /// <summary>Deletes a range and returns the deleted pairs, waiting for memory first if they are large.</summary>
    private async Task<DeleteResult> DeleteAsync(ILoomReplica store, DeleteOperation delete, ServerCallContext context)
    {
        try
        {
            return await store.DeleteAsync(
                delete with
                {
                    MaxBytes = ResponseBudget.SmallBytes,
                },
                CancellationToken.None
            );
        }
        catch (ResponseTooLargeException large)
        {
            // It is safe to try again, because a delete whose response is too large was never proposed.
            return await responses.WriteAsync(context, large.Bytes, bytes => new ValueTask<DeleteResult>(
                store.DeleteAsync(delete with { MaxBytes = bytes }, CancellationToken.None)
            ));
        }
    }

    /// <summary>
    /// Reads a large range once the budget has memory for it. A local read is enough, because the first attempt has
    /// already waited for the consistency that the client asked for.
    /// </summary>
    private Task<RangeResult> ReadLargeAsync(
        ILoomReplica store,
        RangeQuery query,
        long large,
        ServerCallContext context
    ) =>
        responses.ReadRangeAsync(context, query, large, (page, bytes) =>
            store.RangeAsync(page with { MaxBytes = bytes }, ReadConsistency.Local, context.CancellationToken)
        );

    /// <summary>
    /// Runs a transaction again once the budget has memory for its large response. That is safe even if it writes,
    /// because the first attempt was never proposed.
    /// </summary>
    private Task<TransactionResult> TransactLargeAsync(
        ILoomReplica store,
        Transaction transaction,
        long large,
        ServerCallContext context
    )
    {
        ValueTask<TransactionResult> RunAsync(long bytes) =>
            new(
                store.TransactAsync(
                    transaction with
                    {
                        MaxBytes = bytes,
                    },
                    ReadConsistency.Local,
                    ReadCancellation.Of(transaction, context)
                )
            );
        return transaction.IsReadOnly
            ? responses.ReadAsync(context, large, RunAsync)
            : responses.WriteAsync(context, large, RunAsync);
    }

    private void RequireSize(IMessage request)
    {
        if (limits.IsTooLarge(request))
        {
            throw EtcdError.Refused(LoomErrorCode.RequestTooLarge);
        }
    }

    private static ValueTask<TResult> ReadAsync<TRead, TResult>(
        ServerCallContext context,
        bool isSerializable,
        TRead read,
        Func<TRead, ReadConsistency, ValueTask<TResult>> run
    )
    {
        ReadConsistency asked = ReadMetadata.Consistency(context.GetHttpContext().Request.Headers, isSerializable);
        return asked.IsLinearizable ? run(read, asked) : ReadHereAsync(read, asked, run);
    }

    /// <summary>
    /// Runs a read that may be stale, and repeats it through the quorum if it asks for a revision that is not applied
    /// here yet.
    /// </summary>
    /// <remarks>Another member may have given that revision to the client a moment ago. Go's software transactional
    /// memory reads like that, over all members. After the repeat, only a revision that no client has written yet is
    /// refused as being in the future. (etcd refuses at once.)</remarks>
    private static async ValueTask<TResult> ReadHereAsync<TRead, TResult>(
        TRead read,
        ReadConsistency asked,
        Func<TRead, ReadConsistency, ValueTask<TResult>> run
    )
    {
        try
        {
            return await run(read, asked);
        }
        catch (LoomException future) when (future.Code == LoomErrorCode.FutureRevision)
        {
            return await run(read, ReadConsistency.WholeStore);
        }
    }
}
