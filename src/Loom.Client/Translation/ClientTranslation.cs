using Google.Protobuf;
using Google.Protobuf.Collections;
using Loom.Client.Protos;
using Loom.Store.Model;
using Wire = Loom.Client.Protos.Etcd;

namespace Loom.Client.Translation;

/// <summary>
/// Converts the library's operations into etcd's protobuf requests, and the responses back into results. It copies keys
/// and values, because a request may still be on its way when its caller has cancelled and reuses the memory.
/// </summary>
internal static class ClientTranslation
{
    /// <summary>
    /// The max depth of nested transactions. Protobuf parses messages up to 100 levels deep, and each transaction takes
    /// two levels.
    /// </summary>
    private const int MaxNesting = 40;

    /// <summary>Converts a transaction into etcd's request.</summary>
    /// <exception cref="LoomException">TooManyOperations, if the transaction is nested too deeply.</exception>
    public static Wire.TxnRequest Request(Transaction transaction) => Request(transaction, 0);

    public static Turn? Request(TurnRequest? turn) =>
        turn is null
            ? null
            : new()
            {
                Ticket = turn.Ticket,
                Step = (int)turn.Step,
                Keys = { turn.Keys.Select(key => new TurnRange { Key = Bytes(key.Start), RangeEnd = Bytes(key.End) }) },
            };

    public static Wire.PutRequest Request(PutOperation put) =>
        new()
        {
            Key = Bytes(put.Key),
            Value = Bytes(put.Value),
            Lease = put.Lease.Number,
            PrevKv = put.IncludePrevious,
            IgnoreValue = put.KeepValue,
            IgnoreLease = put.KeepLease,
        };

    /// <summary>
    /// Returns the index values of each put. etcd's put has no field for them, so they are sent beside it. If no put
    /// has any, which is usual, the result is empty.
    /// </summary>
    public static IEnumerable<ByteString> IndexedValuesOf(List<PutOperation> puts) =>
        puts.Exists(put => !put.IndexedValues.IsEmpty) ? puts.Select(put => Bytes(put.IndexedValues)) : [];

    public static Wire.DeleteRangeRequest Request(DeleteOperation delete) =>
        new()
        {
            Key = Bytes(delete.Range.Start),
            RangeEnd = Bytes(delete.Range.End),
            PrevKv = delete.IncludePrevious,
        };

    public static Wire.RangeRequest Request(RangeQuery query) =>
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

    public static Wire.WatchCreateRequest Request(WatchQuery query) =>
        new()
        {
            Key = Bytes(query.Range.Start),
            RangeEnd = Bytes(query.Range.End),
            StartRevision = query.From.Number,
            PrevKv = query.IncludePrevious,
            ProgressNotify = query.IncludeProgress,
            Filters =
            {
                query.IncludePuts ? [] : [Wire.WatchCreateRequest.Types.FilterType.Noput],
                query.IncludeDeletes ? [] : [Wire.WatchCreateRequest.Types.FilterType.Nodelete],
            },
        };

    public static TransactionResult Result(Wire.TxnResponse response, Revision revision, bool deduplicated = false) =>
        new()
        {
            Revision = revision,
            Succeeded = response.Succeeded,
            Results = [.. response.Responses.Select(result => Result(result, revision))],
            WasConfirmedByRetry = deduplicated,
        };

    public static RangeResult Result(Wire.RangeResponse response, Revision revision) =>
        new()
        {
            Revision = revision,
            KeyValues = Pairs(response.Kvs),
            HasMore = response.More,
            TotalCount = response.Count,
        };

    public static PutResult Result(Wire.PutResponse response, Revision revision, bool deduplicated = false) =>
        new()
        {
            Revision = revision,
            Previous = response.PrevKv is null ? null : Pair(response.PrevKv),
            WasConfirmedByRetry = deduplicated,
        };

    public static DeleteResult Result(
        Wire.DeleteRangeResponse response,
        Revision revision,
        bool deduplicated = false
    ) =>
        new()
        {
            Revision = revision,
            DeletedCount = response.Deleted,
            Previous = Pairs(response.PrevKvs),
            WasConfirmedByRetry = deduplicated,
        };

    public static WatchBatch Batch(WatchNews news) =>
        new(new Revision(news.Revision), [.. news.Events.Select(Event)])
        {
            StoreRevision = new Revision(news.CurrentRevision),
            IsCatchingUp = news.History,
        };

    private static WatchEvent Event(Wire.Event change) =>
        new(
            change.Type == Wire.Event.Types.EventType.Put ? WatchEventKind.Put : WatchEventKind.Delete,
            Pair(change.Kv),
            change.PrevKv is null ? null : Pair(change.PrevKv)
        );

    private static Wire.TxnRequest Request(Transaction transaction, int depth) =>
        depth > MaxNesting
            ? throw new LoomException(
                LoomErrorCode.TooManyOperations,
                $"Through a client, transactions are nested at most {MaxNesting} deep. Nothing was applied. Nest less."
            )
            : new()
            {
                Compare = { transaction.Compares.Select(Condition) },
                Success = { transaction.Success.Select(operation => Request(operation, depth)) },
                Failure = { transaction.Failure.Select(operation => Request(operation, depth)) },
            };

    private static Wire.Compare Condition(Compare compare)
    {
        // Refuse an unknown kind of condition here, because in etcd's API it would count as true.
        if (
            compare.Target is > CompareTarget.Lease and not Compare.CountTarget
            || compare.Operator > CompareOperator.NotEqual
        )
        {
            throw new LoomException(
                LoomErrorCode.InvalidRequest,
                "A condition has an unknown target or result. Nothing was applied. Build it with Conditions."
            );
        }

        Wire.Compare wire = new()
        {
            Key = Bytes(compare.Range.Start),
            RangeEnd = Bytes(compare.Range.End),
            Target = (Wire.Compare.Types.CompareTarget)compare.Target,
            Result = (Wire.Compare.Types.CompareResult)compare.Operator,
        };
        switch (compare.Target)
        {
            case CompareTarget.Version or Compare.CountTarget:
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

    private static Wire.RequestOp Request(Operation operation, int depth) =>
        operation switch
        {
            PutOperation put => new() { RequestPut = Request(put) },
            DeleteOperation delete => new() { RequestDeleteRange = Request(delete) },
            RangeOperation range => new() { RequestRange = Request(range.Query) },
            NestedOperation nested => new() { RequestTxn = Request(nested.Transaction, depth + 1) },

            // etcd's messages have no such operation. loom.v1.Data reads an empty operation as this one.
            ConflictOperation => new(),
            _ => throw new ArgumentOutOfRangeException(nameof(operation)),
        };

    private static OperationResult Result(Wire.ResponseOp result, Revision outer) =>
        result switch
        {
            { ResponseRange: { } range } => Result(range, At(range.Header, outer)),
            { ResponsePut: { } put } => Result(put, At(put.Header, outer)),
            { ResponseDeleteRange: { } delete } => Result(delete, At(delete.Header, outer)),
            _ => Result(result.ResponseTxn, At(result.ResponseTxn.Header, outer)),
        };

    /// <summary>
    /// Returns the revision in an operation's header, which is the revision after that operation. It falls back to
    /// <paramref name="outer"/>, because in etcd's API a nested transaction has no revision.
    /// </summary>
    private static Revision At(Wire.ResponseHeader? header, Revision outer) =>
        header is { Revision: > 0 } ? new Revision(header.Revision) : outer;

    private static KeyValue[] Pairs(RepeatedField<Wire.KeyValue> pairs) => [.. pairs.Select(Pair)];

    private static KeyValue Pair(Wire.KeyValue pair) =>
        new(
            pair.Key.Memory,
            pair.Value.Memory,
            new Revision(pair.CreateRevision),
            new Revision(pair.ModRevision),
            pair.Version,
            new LeaseId(pair.Lease)
        );

    private static ByteString Bytes(ReadOnlyMemory<byte> bytes) =>
        bytes.IsEmpty ? ByteString.Empty : ByteString.CopyFrom(bytes.Span);
}
