using Google.Protobuf;
using Google.Protobuf.Collections;
using Loom.Client.Protos;
using Wire = Loom.Client.Protos.Etcd;

namespace Loom.Client.Translation;

/// <summary>
/// Converts a server's responses into the library's results, and the query of a watch into its request.
/// </summary>
internal static class ClientTranslation
{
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
