using Loom.Core.Model;
using MessagePack;
using static Loom.Core.Commands.CommandFields;

namespace Loom.Core.Commands;

/// <summary>
/// Decodes operations, from a client's request or from a log entry. <see cref="OperationWriter"/> describes the format.
/// </summary>
/// <remarks>
/// Keys and values are slices of the input. The format has no caller and no control command, so a client cannot forge
/// either.
/// </remarks>
internal static class OperationReader
{
    /// <summary>The min number of bytes that an operation or a condition takes.</summary>
    private const int MinElementBytes = 3;

    /// <summary>
    /// Decodes the operation of a client's request. It allocates no more conditions and operations than the bytes can
    /// hold, and than <see cref="OperationLimits.MaxOperations"/> allows.
    /// </summary>
    /// <exception cref="CommandFormatException">The bytes are malformed, or a newer version has written them.</exception>
    public static Operation Decode(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            SliceReader reader = new(bytes);
            int room = Math.Min(bytes.Length / MinElementBytes, OperationLimits.MaxOperations);
            Operation operation = ReadOperation(ref reader, OperationLimits.MaxNesting, ref room);
            return reader.End ? operation : throw new CommandFormatException("Bytes follow the operation.");
        }
        catch (Exception exception) when (exception is not (CommandFormatException or OutOfMemoryException))
        {
            throw new CommandFormatException("Not an operation: " + exception.Message, inner: exception);
        }
    }

    /// <summary>Decodes the outermost transaction of a log entry.</summary>
    public static Transaction ReadTransaction(ref SliceReader reader)
    {
        int room = reader.Length / MinElementBytes;
        return ReadTransaction(ref reader, OperationLimits.MaxNesting, ref room);
    }

    public static PutOperation ReadPut(ref SliceReader reader)
    {
        bool isIndexed = reader.PeekArrayHeader() == 5;
        Expect(ref reader, isIndexed ? 5 : 4, "put");
        int flags = ReadFlags(ref reader, 31);
        ReadOnlyMemory<byte> key = ReadBytes(ref reader);
        ReadOnlyMemory<byte> value = ReadBytes(ref reader);
        return new PutOperation(key, value)
        {
            Lease = new LeaseId(reader.ReadInt64()),
            IncludePrevious = (flags & 1) != 0,
            KeepValue = (flags & 2) != 0,
            KeepLease = (flags & 4) != 0,
            Adds = (flags & 8) != 0,
            StampsDate = (flags & 16) != 0,
            RequiredIndexes = isIndexed ? ReadBytes(ref reader) : default,
        };
    }

    public static DeleteOperation ReadDelete(ref SliceReader reader)
    {
        Expect(ref reader, 3, "delete");
        int flags = ReadFlags(ref reader, 1);
        return new DeleteOperation(ReadRange(ref reader)) { IncludePrevious = flags != 0 };
    }

    /// <summary>
    /// Decodes a transaction. The rules decide later how many operations are allowed. Here <paramref name="nesting"/>
    /// only bounds the recursion, and <paramref name="room"/> bounds the allocated elements to what the payload can
    /// hold.
    /// </summary>
    private static Transaction ReadTransaction(ref SliceReader reader, int nesting, ref int room)
    {
        int fields = reader.PeekArrayHeader();
        bool hasMore = nesting == OperationLimits.MaxNesting && fields == 6;
        bool hasBacklogRole = hasMore || fields == 4;
        Expect(ref reader, hasBacklogRole ? fields : 3, "transaction");
        Compare[] compares = ReadElements<Compare>(ref reader, nesting, ref room);
        for (int i = 0; i < compares.Length; i++)
        {
            bool hasSource = reader.PeekArrayHeader() == 7;
            Expect(ref reader, hasSource ? 7 : 6, "compare");
            int target = ReadChoice(ref reader, 0, (int)CompareTarget.Count, "condition");
            int result = ReadChoice(ref reader, 0, (int)CompareOperator.NotEqual, "operator");
            KeyRange range = ReadRange(ref reader);
            compares[i] = new Compare(
                range,
                (CompareTarget)target,
                (CompareOperator)result,
                reader.ReadInt64(),
                ReadBytes(ref reader)
            )
            {
                Source = hasSource
                    ? (RangeSource)ReadChoice(ref reader, 1, (int)RangeSource.Matches, "source")
                    : default,
            };
        }

        Operation[] success = ReadOperations(ref reader, nesting, ref room);
        Operation[] failure = ReadOperations(ref reader, nesting, ref room);
        return new Transaction(compares, success, failure)
        {
            BacklogRole = hasBacklogRole
                ? (BacklogRole)ReadChoice(ref reader, 0, (int)BacklogRole.NewWork, "role in a backlog")
                : BacklogRole.None,
            IsGroup = hasMore && reader.ReadBoolean(),
            Turn = hasMore && !reader.TryReadNil() ? ReadTurn(ref reader) : null,
        };
    }

    private static TurnRequest ReadTurn(ref SliceReader reader)
    {
        Expect(ref reader, 3, "turn");
        long ticket = reader.ReadInt64();
        TurnStep step = (TurnStep)ReadChoice(
            ref reader,
            (int)TurnStep.JoinIfContended,
            (int)TurnStep.Leave,
            "step of a turn"
        );
        int ends = ReadCount(ref reader, 2 * TurnRequest.MaxKeys);
        if (ends % 2 != 0)
        {
            throw new CommandFormatException("A range of a turn has no end.");
        }

        KeyRange[] keys = new KeyRange[ends / 2];
        for (int i = 0; i < keys.Length; i++)
        {
            keys[i] = ReadRange(ref reader);
        }

        return new TurnRequest(ticket, step, keys);
    }

    private static T[] ReadElements<T>(ref SliceReader reader, int nesting, ref int room)
    {
        int count = ReadCount(ref reader, Math.Min(room, nesting == 0 ? 0 : OperationLimits.MaxOperations));
        room -= count;
        return count == 0 ? [] : new T[count];
    }

    private static Operation[] ReadOperations(ref SliceReader reader, int nesting, ref int room)
    {
        Operation[] operations = ReadElements<Operation>(ref reader, nesting, ref room);
        for (int i = 0; i < operations.Length; i++)
        {
            operations[i] = ReadOperation(ref reader, nesting - 1, ref room);
        }

        return operations;
    }

    private static Operation ReadOperation(ref SliceReader reader, int nesting, ref int room)
    {
        Expect(ref reader, 2, "operation");
        int tag = reader.ReadInt32();
        return tag switch
        {
            1 => ReadPut(ref reader),
            2 => ReadDelete(ref reader),
            3 => new RangeOperation(ReadQuery(ref reader, isAlone: nesting == OperationLimits.MaxNesting)),
            4 => new NestedOperation(ReadTransaction(ref reader, nesting, ref room)),
            5 => ReadConflict(ref reader),
            6 => ReadIndexOperation(ref reader),
            _ => throw new CommandFormatException(
                $"Operation tag {tag} is not known to this version.",
                isUnknownVersion: true
            ),
        };
    }

    private static RangeQuery ReadQuery(ref SliceReader reader, bool isAlone)
    {
        bool hasScan = reader.PeekArrayHeader() == 12;
        if (hasScan && !isAlone)
        {
            // The limit on the size of a step would not hold for a request with thousands of them.
            throw new CommandFormatException("A step of a query must be no part of a transaction.");
        }

        Expect(ref reader, hasScan ? 12 : 11, "range");
        int flags = ReadChoice(ref reader, 0, ((int)RangeSource.Shapes << 3) | 7, "flags");
        return new RangeQuery(ReadRange(ref reader))
        {
            KeysOnly = (flags & 1) != 0,
            CountOnly = (flags & 2) != 0,
            SkipsCount = (flags & 4) != 0,
            Source = (RangeSource)(flags >> 3),
            Limit = reader.ReadInt64(),
            Revision = new Revision(reader.ReadInt64()),
            SortOrder = (SortOrder)ReadChoice(ref reader, 0, (int)SortOrder.Descend, "sort order"),
            SortTarget = (SortTarget)ReadChoice(ref reader, 0, (int)SortTarget.Value, "sort target"),
            MinModRevision = new Revision(reader.ReadInt64()),
            MaxModRevision = new Revision(reader.ReadInt64()),
            MinCreateRevision = new Revision(reader.ReadInt64()),
            MaxCreateRevision = new Revision(reader.ReadInt64()),
            Scan = hasScan ? ReadScan(ref reader) : null,
        };
    }

    private static ScanRequest ReadScan(ref SliceReader reader) =>
        ScanRequest.Read(ReadBytes(ref reader).Span)
        ?? throw new CommandFormatException(
            "The step of a query cannot be read, or has more than about 15,000 terms. Use fewer conditions and shorter lists.",
            isUnknownVersion: false
        );

    private static ConflictOperation ReadConflict(ref SliceReader reader) =>
        reader.TryReadNil() ? new() : throw new CommandFormatException("The body of a conflict must be nil.");

    private static IndexOperation ReadIndexOperation(ref SliceReader reader)
    {
        Expect(ref reader, 7, "index operation");
        IndexAction action = (IndexAction)ReadChoice(ref reader, 0, (int)IndexAction.Fill, "action on an index");
        return new(action, Map: ReadBytes(ref reader), Index: ReadBytes(ref reader))
        {
            Text = ReadBytes(ref reader),
            Records = ReadRange(ref reader),
            Version = reader.ReadInt32(),
        };
    }
}
