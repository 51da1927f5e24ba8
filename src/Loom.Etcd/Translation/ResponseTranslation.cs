using Google.Protobuf;
using Google.Protobuf.Collections;
using Wire = Loom.Etcd.Protos;

namespace Loom.Etcd.Translation;

/// <summary>
/// Converts the store's results into etcd's protobuf responses. Bytes are wrapped and not copied, because the store
/// never changes a value that it has handed out.
/// </summary>
internal static class ResponseTranslation
{
    public static void Fill(Wire.RangeResponse response, RangeResult result)
    {
        response.More = result.HasMore;
        response.Count = result.TotalCount;
        if (result.KeyValues.Count > 0)
        {
            Fill(response.Kvs, result.KeyValues);
        }
    }

    public static Wire.PutResponse Put(Wire.PutRequest request, PutResult result, Wire.ResponseHeader header)
    {
        if (result.WasConfirmedByRetry && request.PrevKv)
        {
            throw ReadsLost(result.Revision);
        }

        return Put(result, header);
    }

    private static Wire.PutResponse Put(PutResult result, Wire.ResponseHeader header)
    {
        Wire.PutResponse response = new() { Header = header };
        if (result.Previous is { } previous)
        {
            response.PrevKv = Pair(previous);
        }

        return response;
    }

    public static Wire.DeleteRangeResponse Delete(
        Wire.DeleteRangeRequest request,
        DeleteResult result,
        Wire.ResponseHeader header
    )
    {
        if (result.WasConfirmedByRetry && request.PrevKv)
        {
            throw ReadsLost(result.Revision);
        }

        return Delete(result, header);
    }

    private static Wire.DeleteRangeResponse Delete(DeleteResult result, Wire.ResponseHeader header)
    {
        Wire.DeleteRangeResponse response = new() { Header = header, Deleted = result.DeletedCount };
        Fill(response.PrevKvs, result.Previous);
        return response;
    }

    /// <summary>Converts the result of a transaction for etcd's clients, which expect a result for each operation.</summary>
    public static Wire.TxnResponse Txn(Wire.TxnRequest request, TransactionResult result, Wire.ResponseHeader header)
    {
        Wire.TxnResponse response = Txn(result, header);
        if (result.WasConfirmedByRetry)
        {
            FillDeduplicated(response, result.Succeeded ? request.Success : request.Failure, result.Revision);
        }

        return response;
    }

    /// <summary>
    /// Converts the result of a transaction. As in etcd, each operation's header holds only the revision, and a nested
    /// transaction's header is empty.
    /// </summary>
    private static Wire.TxnResponse Txn(TransactionResult result, Wire.ResponseHeader header)
    {
        Wire.TxnResponse response = new() { Header = header, Succeeded = result.Succeeded };
        for (int i = 0; i < result.Results.Count; i++)
        {
            response.Responses.Add(Operation(result.Results[i]));
        }

        return response;
    }

    private static Wire.ResponseOp Operation(OperationResult result)
    {
        switch (result)
        {
            case RangeResult range:
                Wire.RangeResponse response = new() { Header = RevisionOnly(range.Revision) };
                Fill(response, range);
                return new Wire.ResponseOp { ResponseRange = response };
            case PutResult put:
                return new Wire.ResponseOp { ResponsePut = Put(put, RevisionOnly(put.Revision)) };
            case DeleteResult delete:
                return new Wire.ResponseOp { ResponseDeleteRange = Delete(delete, RevisionOnly(delete.Revision)) };
            case TransactionResult nested:
                return new Wire.ResponseOp { ResponseTxn = Txn(nested, new Wire.ResponseHeader()) };
            default:
                throw new InvalidOperationException(
                    $"an operation returned {result.GetType().Name}, which etcd's API cannot say"
                );
        }
    }

    /// <summary>
    /// Fills the response of a transaction that the node itself has retried, and that had been applied by the first
    /// attempt. What that attempt read is lost (rule P2). Plain puts return only the revision, so their response is
    /// complete. For any other operation the result would have to be invented, so the client gets the error of an
    /// unknown outcome and asks again.
    /// </summary>
    private static void FillDeduplicated(
        Wire.TxnResponse response,
        RepeatedField<Wire.RequestOp> operations,
        Revision revision
    )
    {
        foreach (Wire.RequestOp operation in operations)
        {
            if (operation.RequestPut is not { PrevKv: false })
            {
                throw ReadsLost(revision);
            }

            response.Responses.Add(
                new Wire.ResponseOp { ResponsePut = new Wire.PutResponse { Header = RevisionOnly(revision) } }
            );
        }
    }

    private static Grpc.Core.RpcException ReadsLost(Revision revision) =>
        EtcdError.From(
            new OutcomeUnknownException(
                LoomErrorCode.DeadlineExceeded,
                $"the write was applied at revision {revision}, but the way to the leader broke and what it read is lost. Read the keys again."
            )
        );

    private static Wire.ResponseHeader RevisionOnly(Revision revision) => new() { Revision = revision.Number };

    public static void Fill(RepeatedField<Wire.KeyValue> target, IReadOnlyList<KeyValue> pairs)
    {
        target.Capacity = pairs.Count;
        for (int i = 0; i < pairs.Count; i++)
        {
            target.Add(Pair(pairs[i]));
        }
    }

    public static Wire.KeyValue Pair(KeyValue pair) =>
        new()
        {
            Key = UnsafeByteOperations.UnsafeWrap(pair.Key),
            Value = UnsafeByteOperations.UnsafeWrap(pair.Value),
            CreateRevision = pair.CreateRevision.Number,
            ModRevision = pair.ModRevision.Number,
            Version = pair.Version,
            Lease = pair.Lease.Number,
        };
}
