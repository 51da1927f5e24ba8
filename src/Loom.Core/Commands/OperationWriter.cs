using System.Buffers;
using Loom.Core.Model;
using MessagePack;
using SerializerFoundation;

namespace Loom.Core.Commands;

/// <summary>
/// Encodes operations as MessagePack. A client sends the same bytes that the log stores, so a new flag or field is added
/// here and in <see cref="OperationReader"/>, and then works on each kind of store (rule P9).
/// </summary>
/// <remarks>
/// <code>
/// put         = [ flags, key, value, lease ]
///               flags: 1 previous pair, 2 ignore value, 4 ignore lease, 8 adds, 16 stamps the date
///               An optional fifth field has the required indexes.
/// delete      = [ flags, start, end ]                               flags: 1 previous pairs
/// transaction = [ [compare…], [operation…], [operation…] ]
///               An optional fourth field has its role in a backlog.
///               The outermost one may then have two more fields: whether it is a group, and nil or a turn.
/// operation   = [ tag, body ]
///               tag: 1 put, 2 delete, 3 range, 4 transaction, 5 conflict (nil), 6 index
/// index       = [ action, map, index, text, start, end, version ]
/// turn        = [ ticket, step, [ start, end, … ] ]
/// compare     = [ target, result, start, end, number, value ]
///               An optional seventh field has its RangeSource.
/// range       = [ flags, start, end, limit, revision, order, target, minMod, maxMod, minCreate, maxCreate ]
///               flags: 1 keys only, 2 count only, 4 skips the count, and 8 times its RangeSource
///               An optional twelfth field has a ScanRequest as JSON. Only a client's read has it, and never the log.
/// </code>
/// </remarks>
internal static class OperationWriter
{
    /// <summary>Encodes an operation for a client's request, into memory of its own.</summary>
    public static ReadOnlyMemory<byte> Encode(Operation operation)
    {
        const int FieldBytes = 64;
        int dataBytes = operation switch
        {
            PutOperation put => put.Key.Length + put.Value.Length + put.RequiredIndexes.Length,
            RangeOperation { Query.Range: var range } => range.Start.Length + range.End.Length,
            DeleteOperation or NestedOperation or ConflictOperation or IndexOperation => 512,
            _ => throw new ArgumentOutOfRangeException(nameof(operation)),
        };
        ArrayBufferWriter<byte> buffer = new(dataBytes + FieldBytes);
        BufferWriterWriteBuffer writer = new(buffer);
        WriteTagged(ref writer, operation, isOutermost: true);
        writer.Flush();
        return buffer.WrittenMemory;
    }

    public static void Write(ref BufferWriterWriteBuffer writer, PutOperation put)
    {
        writer.WriteArrayHeader(put.RequiredIndexes.IsEmpty ? 4 : 5);
        writer.WriteInt32(
            (put.IncludePrevious ? 1 : 0)
                | (put.KeepValue ? 2 : 0)
                | (put.KeepLease ? 4 : 0)
                | (put.Adds ? 8 : 0)
                | (put.StampsDate ? 16 : 0)
        );
        writer.WriteBinary(put.Key.Span);
        writer.WriteBinary(put.Value.Span);
        writer.WriteInt64(put.Lease.Number);
        if (!put.RequiredIndexes.IsEmpty)
        {
            writer.WriteBinary(put.RequiredIndexes.Span);
        }
    }

    public static void Write(ref BufferWriterWriteBuffer writer, DeleteOperation delete)
    {
        writer.WriteArrayHeader(3);
        writer.WriteInt32(delete.IncludePrevious ? 1 : 0);
        Write(ref writer, delete.Range);
    }

    private static void Write(ref BufferWriterWriteBuffer writer, KeyRange range)
    {
        writer.WriteBinary(range.Start.Span);
        writer.WriteBinary(range.End.Span);
    }

    public static void Write(ref BufferWriterWriteBuffer writer, Transaction transaction, bool isOutermost)
    {
        bool hasMore = isOutermost && (transaction.IsGroup || transaction.Turn is not null);
        bool hasBacklogRole = hasMore || transaction.BacklogRole != BacklogRole.None;
        writer.WriteArrayHeader(3 + (hasBacklogRole ? 1 : 0) + (hasMore ? 2 : 0));
        writer.WriteArrayHeader(transaction.Compares.Count);
        foreach (Compare compare in transaction.Compares.Each())
        {
            writer.WriteArrayHeader(compare.Source == RangeSource.Keys ? 6 : 7);
            writer.WriteInt32((int)compare.Target);
            writer.WriteInt32((int)compare.Operator);
            Write(ref writer, compare.Range);
            writer.WriteInt64(compare.Number);
            writer.WriteBinary(compare.Value.Span);
            if (compare.Source != RangeSource.Keys)
            {
                writer.WriteInt32((int)compare.Source);
            }
        }

        Write(ref writer, transaction.Success);
        Write(ref writer, transaction.Failure);
        if (hasBacklogRole)
        {
            writer.WriteInt32((int)transaction.BacklogRole);
        }

        if (hasMore)
        {
            writer.WriteBoolean(transaction.IsGroup);
            Write(ref writer, transaction.Turn);
        }
    }

    private static void Write(ref BufferWriterWriteBuffer writer, TurnRequest? turn)
    {
        if (turn is null)
        {
            writer.WriteNil();
            return;
        }

        writer.WriteArrayHeader(3);
        writer.WriteInt64(turn.Ticket);
        writer.WriteInt32((int)turn.Step);
        writer.WriteArrayHeader(2 * turn.Keys.Count);
        foreach (KeyRange key in turn.Keys)
        {
            Write(ref writer, key);
        }
    }

    private static void Write(ref BufferWriterWriteBuffer writer, IReadOnlyList<Operation> operations)
    {
        writer.WriteArrayHeader(operations.Count);
        foreach (Operation operation in operations.Each())
        {
            WriteTagged(ref writer, operation, isOutermost: false);
        }
    }

    private static void WriteTagged(ref BufferWriterWriteBuffer writer, Operation operation, bool isOutermost)
    {
        writer.WriteArrayHeader(2);
        switch (operation)
        {
            case PutOperation put:
                writer.WriteInt32(1);
                Write(ref writer, put);
                break;
            case DeleteOperation delete:
                writer.WriteInt32(2);
                Write(ref writer, delete);
                break;
            case RangeOperation range:
                writer.WriteInt32(3);
                Write(ref writer, range.Query);
                break;
            case IndexOperation change:
                writer.WriteInt32(6);
                Write(ref writer, change);
                break;
            case ConflictOperation:
                writer.WriteInt32(5);
                writer.WriteNil();
                break;
            case NestedOperation nested:
                writer.WriteInt32(4);
                Write(ref writer, nested.Transaction, isOutermost);
                break;
            default:
                throw new ArgumentOutOfRangeException(nameof(operation));
        }
    }

    private static void Write(ref BufferWriterWriteBuffer writer, RangeQuery query)
    {
        writer.WriteArrayHeader(query.Scan is null ? 11 : 12);
        writer.WriteInt32(
            (query.KeysOnly ? 1 : 0) | (query.CountOnly ? 2 : 0) | (query.SkipsCount ? 4 : 0) | ((int)query.Source << 3)
        );
        Write(ref writer, query.Range);
        writer.WriteInt64(query.Limit);
        writer.WriteInt64(query.Revision.Number);
        writer.WriteByte((byte)query.SortOrder);
        writer.WriteByte((byte)query.SortTarget);
        writer.WriteInt64(query.MinModRevision.Number);
        writer.WriteInt64(query.MaxModRevision.Number);
        writer.WriteInt64(query.MinCreateRevision.Number);
        writer.WriteInt64(query.MaxCreateRevision.Number);
        if (query.Scan is { } scan)
        {
            writer.WriteBinary(scan.Write().AsSpan());
        }
    }

    private static void Write(ref BufferWriterWriteBuffer writer, IndexOperation change)
    {
        writer.WriteArrayHeader(7);
        writer.WriteInt32((int)change.Action);
        writer.WriteBinary(change.Map.Span);
        writer.WriteBinary(change.Index.Span);
        writer.WriteBinary(change.Text.Span);
        Write(ref writer, change.Records);
        writer.WriteInt32(change.Version);
    }
}
