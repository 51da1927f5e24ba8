using Google.Protobuf;
using Loom.Store;
using Wire = Loom.AspNetCore.Etcd.Protos;

namespace Loom.AspNetCore.Etcd.Translation;

/// <summary>
/// The client's direction: the library's transaction into etcd's request, and etcd's response back. With it the command
/// line and the demo use the library's <see cref="LoomJobs"/> through a node.
/// </summary>
internal static class ClientTranslation
{
    public static Wire.TxnRequest Request(Transaction transaction) =>
        new()
        {
            Compare = { transaction.Compares.Select(Condition) },
            Success = { transaction.Success.Select(Request) },
            Failure = { transaction.Failure.Select(Request) },
        };

    public static TransactionResult Result(Wire.TxnResponse response) =>
        Result(response, new Revision(response.Header.Revision));

    private static TransactionResult Result(Wire.TxnResponse response, Revision revision) =>
        new()
        {
            Revision = revision,
            Succeeded = response.Succeeded,
            Results = [.. response.Responses.Select(result => Result(result, revision))],
        };

    private static Wire.Compare Condition(Compare compare)
    {
        Wire.Compare wire = new()
        {
            Key = Bytes(compare.Range.Start),
            RangeEnd = Bytes(compare.Range.End),
            Target = (Wire.Compare.Types.CompareTarget)compare.Target,
            Result = (Wire.Compare.Types.CompareResult)compare.Result,
        };
        switch (compare.Target)
        {
            case CompareTarget.Version:
                wire.Version = compare.Number;
                break;
            case CompareTarget.Create:
                wire.CreateRevision = compare.Number;
                break;
            case CompareTarget.Mod:
                wire.ModRevision = compare.Number;
                break;
            case CompareTarget.Lease:
                wire.Lease = compare.Number;
                break;
            default:
                wire.Value = Bytes(compare.Value);
                break;
        }

        return wire;
    }

    private static Wire.RequestOp Request(Operation operation) =>
        operation switch
        {
            PutOperation put => new()
            {
                RequestPut = new()
                {
                    Key = Bytes(put.Key),
                    Value = Bytes(put.Value),
                    Lease = put.Lease,
                    PrevKv = put.PreviousValue,
                    IgnoreValue = put.IgnoreValue,
                    IgnoreLease = put.IgnoreLease,
                },
            },
            DeleteOperation delete => new()
            {
                RequestDeleteRange = new()
                {
                    Key = Bytes(delete.Range.Start),
                    RangeEnd = Bytes(delete.Range.End),
                    PrevKv = delete.PreviousValues,
                },
            },
            RangeOperation range => new() { RequestRange = Request(range.Query) },
            NestedOperation nested => new() { RequestTxn = Request(nested.Transaction) },
            _ => throw new ArgumentOutOfRangeException(nameof(operation)),
        };

    private static Wire.RangeRequest Request(RangeQuery query) =>
        new()
        {
            Key = Bytes(query.Range.Start),
            RangeEnd = Bytes(query.Range.End),
            Limit = query.Limit,
            Revision = query.Revision.Number,
            SortOrder = (Wire.RangeRequest.Types.SortOrder)query.SortOrder,
            SortTarget = (Wire.RangeRequest.Types.SortTarget)query.SortTarget,
            KeysOnly = query.KeysOnly,
            CountOnly = query.CountOnly,
            MinModRevision = query.MinModRevision.Number,
            MaxModRevision = query.MaxModRevision.Number,
            MinCreateRevision = query.MinCreateRevision.Number,
            MaxCreateRevision = query.MaxCreateRevision.Number,
        };

    private static OperationResult Result(Wire.ResponseOp result, Revision revision) =>
        result switch
        {
            { ResponseRange: { } range } => new RangeResult
            {
                Revision = revision,
                Pairs = [.. range.Kvs.Select(Pair)],
                More = range.More,
                Count = range.Count,
            },
            { ResponsePut: { } put } => new PutResult
            {
                Revision = revision,
                Previous = put.PrevKv is null ? null : Pair(put.PrevKv),
            },
            { ResponseDeleteRange: { } delete } => new DeleteResult
            {
                Revision = revision,
                Deleted = delete.Deleted,
                Previous = [.. delete.PrevKvs.Select(Pair)],
            },
            _ => Result(result.ResponseTxn, revision),
        };

    private static KeyValue Pair(Wire.KeyValue pair) =>
        new(
            pair.Key.Memory,
            pair.Value.Memory,
            new Revision(pair.CreateRevision),
            new Revision(pair.ModRevision),
            pair.Version,
            pair.Lease
        );

    private static ByteString Bytes(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);
}
