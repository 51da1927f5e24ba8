using Google.Protobuf;
using Google.Protobuf.Collections;
using Loom.Client.Protos;

namespace Loom.Client.Translation;

/// <summary>
/// Converts a server's responses into the library's results, and the query of a watch into its request.
/// </summary>
internal static class ClientTranslation
{
    public static WatchRequest Request(WatchQuery query) =>
        new()
        {
            Key = Bytes(query.Range.Start),
            RangeEnd = Bytes(query.Range.End),
            StartRevision = query.From.Number,
            IncludePrevious = query.IncludePrevious,
            IncludeProgress = query.IncludeProgress,
            SkipPuts = !query.IncludePuts,
            SkipDeletes = !query.IncludeDeletes,
        };

    public static TransactionResult Result(TransactionReply reply, Revision revision, bool deduplicated = false) =>
        new()
        {
            Revision = revision,
            Succeeded = reply.Succeeded,
            Results = [.. reply.Results.Select(Result)],
            WasConfirmedByRetry = deduplicated,
        };

    public static RangeResult Result(RangeReply reply, Revision revision) =>
        new()
        {
            Revision = revision,
            KeyValues = Pairs(reply.Pairs),
            HasMore = reply.HasMore,
            TotalCount = reply.TotalCount,
        };

    public static PutResult Result(PutReply reply, Revision revision, bool deduplicated = false) =>
        new()
        {
            Revision = revision,
            Previous = reply.Previous is null ? null : Pair(reply.Previous),
            WasConfirmedByRetry = deduplicated,
        };

    public static DeleteResult Result(DeleteReply reply, Revision revision, bool deduplicated = false) =>
        new()
        {
            Revision = revision,
            DeletedCount = reply.DeletedCount,
            Previous = Pairs(reply.Previous),
            WasConfirmedByRetry = deduplicated,
        };

    public static WatchBatch Batch(WatchNews news) =>
        new(new Revision(news.Revision), [.. news.Events.Select(Event)])
        {
            StoreRevision = new Revision(news.CurrentRevision),
            IsCatchingUp = news.History,
        };

    private static WatchEvent Event(KeyChange change) =>
        new(
            change.IsDelete ? WatchEventKind.Delete : WatchEventKind.Put,
            Pair(change.Pair),
            change.Previous is null ? null : Pair(change.Previous)
        );

    private static OperationResult Result(OperationReply reply)
    {
        Revision revision = new(reply.Revision);
        return reply switch
        {
            { Range: { } range } => Result(range, revision),
            { Put: { } put } => Result(put, revision),
            { Delete: { } delete } => Result(delete, revision),
            _ => Result(reply.Txn, revision),
        };
    }

    private static KeyValue[] Pairs(RepeatedField<StoredPair> pairs) => [.. pairs.Select(Pair)];

    private static KeyValue Pair(StoredPair pair) =>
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
