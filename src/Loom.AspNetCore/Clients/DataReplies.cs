using Google.Protobuf;
using Google.Protobuf.Collections;
using Loom.Client.Protos;

namespace Loom.AspNetCore.Clients;

/// <summary>
/// Converts the store's results into the messages that Loom.Client reads. Bytes are wrapped and not copied, because the
/// store never changes a value that it has handed out.
/// </summary>
internal static class DataReplies
{
    public static RangeReply Range(RangeResult result)
    {
        RangeReply reply = new() { HasMore = result.HasMore, TotalCount = result.TotalCount };
        Fill(reply.Pairs, result.KeyValues);
        return reply;
    }

    public static PutReply Put(PutResult result) =>
        new() { Previous = result.Previous is null ? null : Pair(result.Previous) };

    public static DeleteReply Delete(DeleteResult result)
    {
        DeleteReply reply = new() { DeletedCount = result.DeletedCount };
        Fill(reply.Previous, result.Previous);
        return reply;
    }

    public static TransactionReply Transaction(TransactionResult result)
    {
        TransactionReply reply = new() { Succeeded = result.Succeeded };
        for (int i = 0; i < result.Results.Count; i++)
        {
            reply.Results.Add(Operation(result.Results[i]));
        }

        return reply;
    }

    public static KeyChange Change(WatchEvent change) =>
        new()
        {
            IsDelete = change.Kind == WatchEventKind.Delete,
            Pair = Pair(change.KeyValue),
            Previous = change.Previous is null ? null : Pair(change.Previous),
        };

    private static OperationReply Operation(OperationResult result) =>
        result switch
        {
            RangeResult range => new() { Revision = range.Revision.Number, Range = Range(range) },
            PutResult put => new() { Revision = put.Revision.Number, Put = Put(put) },
            DeleteResult delete => new() { Revision = delete.Revision.Number, Delete = Delete(delete) },
            TransactionResult nested => new() { Revision = nested.Revision.Number, Txn = Transaction(nested) },
            _ => throw new InvalidOperationException($"loom.v1 has no message for a {result.GetType().Name}."),
        };

    private static void Fill(RepeatedField<StoredPair> target, IReadOnlyList<KeyValue> pairs)
    {
        target.Capacity = pairs.Count;
        for (int i = 0; i < pairs.Count; i++)
        {
            target.Add(Pair(pairs[i]));
        }
    }

    private static StoredPair Pair(KeyValue pair) =>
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
