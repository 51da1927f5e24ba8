using System.Buffers;
using Loom.Store.Model;
using MessagePack;

namespace Loom.Store.Commands;

/// <summary>
/// Decodes the bytes of a log entry into a command. <see cref="CommandWriter"/> describes the format.
/// </summary>
/// <remarks>
/// Whatever the bytes are, the only exception is <see cref="CommandFormatException"/>, and nothing is allocated for a
/// length that the payload does not hold. Keys and values are slices of the payload, which is safe because the memory
/// of an entry is never reused (rule L10).
/// </remarks>
internal static class CommandReader
{
    /// <summary>The min number of bytes that an operation or a condition takes in a payload.</summary>
    private const int MinElementBytes = 4;

    public static Command Decode(ReadOnlyMemory<byte> payload)
    {
        if (payload.Length > CommandLimits.MaxPayloadBytes)
        {
            throw new CommandFormatException(
                $"A command of {payload.Length} bytes; at most {CommandLimits.MaxPayloadBytes} are decoded."
            );
        }

        try
        {
            MessagePackReader reader = new(payload);
            bool hasTrailer = reader.CreatePeekReader().ReadArrayHeader() == 6;
            Expect(ref reader, hasTrailer ? 6 : 3, "command");
            int format = reader.ReadInt32();
            Command command = (format & ~CommandWriter.ReadsValuesFlag) switch
            {
                CommandWriter.Format => ReadBody(ref reader, reader.ReadInt32(), payload),
                CommandWriter.FormatWithCaller => ReadOfCaller(ref reader, payload),
                _ => throw new CommandFormatException(
                    $"Command format {format}; this version knows {CommandWriter.Format} and {CommandWriter.FormatWithCaller}.",
                    isUnknownVersion: true
                ),
            };
            if (hasTrailer)
            {
                command.Date = ReadDate(ref reader);
                command.Budget = new WorkBudget(reader.ReadUInt32(), reader.ReadInt64());
            }

            return reader.End ? command : throw new CommandFormatException("Bytes follow the command.");
        }
        catch (Exception exception) when (exception is not (CommandFormatException or OutOfMemoryException))
        {
            throw new CommandFormatException("Not a command: " + exception.Message, inner: exception);
        }
    }

    private static long ReadDate(ref MessagePackReader reader) =>
        reader.ReadInt64() is >= 0 and var date && date <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
            ? date
            : throw new CommandFormatException("The date of the command is out of range.");

    private static Command ReadOfCaller(ref MessagePackReader reader, ReadOnlyMemory<byte> payload)
    {
        int kind = reader.ReadInt32();
        Expect(ref reader, 3, "command with its caller");
        string user = AuthCommandCodec.ReadName(ref reader);
        long revision = reader.ReadInt64();
        return ReadBody(ref reader, kind, payload) with
        {
            Caller = user.Length == 0 && revision == 0 ? Caller.Anonymous : new Caller(user, revision),
        };
    }

    private static Command ReadBody(ref MessagePackReader reader, int kind, ReadOnlyMemory<byte> payload)
    {
        switch (kind)
        {
            case (int)CommandKind.Put:
                return new PutCommand(ReadPut(ref reader));
            case (int)CommandKind.Delete:
                return new DeleteCommand(ReadDelete(ref reader));
            case (int)CommandKind.Transaction:
                int room = payload.Length / MinElementBytes;
                return new TransactionCommand(ReadTransaction(ref reader, OperationLimits.MaxNesting, ref room));
            case (int)CommandKind.Compact:
                return ReadCompact(ref reader);
            case (int)CommandKind.LeaseGrant:
                return ReadGrant(ref reader);
            case (int)CommandKind.LeaseRevoke:
                Expect(ref reader, 1, "revoke");
                return new LeaseRevokeCommand(reader.ReadInt64());
            case (int)CommandKind.LeaseRenew:
                return new LeaseRenewCommand(ReadLeases(ref reader));
            case (int)CommandKind.LeaseExpire:
                Expect(ref reader, 2, "expire");
                return new LeaseExpireCommand(reader.ReadInt64(), ReadLeases(ref reader));
            case (int)CommandKind.Alarm:
                return ReadAlarm(ref reader);
            case >= (int)CommandKind.ImportBegin and <= (int)CommandKind.ImportFinish:
                return ImportStepCodec.Read(ref reader, (CommandKind)kind);
            default:
                return AuthCommandCodec.Read(ref reader, kind)
                    ?? throw new CommandFormatException(
                        $"Command kind {kind} of {payload.Length} bytes is not known to this version.",
                        isUnknownVersion: true
                    );
        }
    }

    private static CompactCommand ReadCompact(ref MessagePackReader reader)
    {
        bool hasFlags = reader.CreatePeekReader().ReadArrayHeader() == 2;
        Expect(ref reader, hasFlags ? 2 : 1, "compact");
        return new CompactCommand(reader.ReadInt64()) { Erases = hasFlags && ReadFlags(ref reader, 1) == 1 };
    }

    private static LeaseGrantCommand ReadGrant(ref MessagePackReader reader)
    {
        bool hasTraits = reader.CreatePeekReader().ReadArrayHeader() == 3;
        Expect(ref reader, hasTraits ? 3 : 2, "grant");
        return new LeaseGrantCommand(
            reader.ReadInt64(),
            reader.ReadInt64(),
            hasTraits ? (LeaseTraits)ReadFlags(ref reader, (int)LeaseTraits.All) : LeaseTraits.None
        );
    }

    private static AlarmCommand ReadAlarm(ref MessagePackReader reader)
    {
        Expect(ref reader, 3, "alarm");
        int flags = ReadFlags(ref reader, 3);
        byte kind = reader.ReadByte();
        return kind is >= (byte)AlarmKind.NoSpace and <= (byte)AlarmKind.LostWrites
            ? new AlarmCommand(
                (flags & 1) != 0,
                new Alarm((AlarmKind)kind, new MemberId(reader.ReadUInt64()), (flags & 2) != 0)
            )
            : throw new CommandFormatException(
                $"Alarm kind {kind} is not known to this version.",
                isUnknownVersion: true
            );
    }

    private static long[] ReadLeases(ref MessagePackReader reader)
    {
        long[] leases = new long[ReadCount(ref reader, CommandLimits.MaxLeases)];
        for (int i = 0; i < leases.Length; i++)
        {
            leases[i] = reader.ReadInt64();
            if (i > 0 && leases[i] <= leases[i - 1])
            {
                throw new CommandFormatException("Leases are not in ascending order.");
            }
        }

        return leases;
    }

    private static PutOperation ReadPut(ref MessagePackReader reader)
    {
        bool isIndexed = reader.CreatePeekReader().ReadArrayHeader() == 5;
        Expect(ref reader, isIndexed ? 5 : 4, "put");
        int flags = ReadFlags(ref reader, 15);
        ReadOnlyMemory<byte> key = ReadBytes(ref reader);
        ReadOnlyMemory<byte> value = ReadBytes(ref reader);
        return new PutOperation(key, value)
        {
            Lease = new LeaseId(reader.ReadInt64()),
            IncludePrevious = (flags & 1) != 0,
            KeepValue = (flags & 2) != 0,
            KeepLease = (flags & 4) != 0,
            Adds = (flags & 8) != 0,
            IndexedValues = isIndexed ? ReadBytes(ref reader) : default,
        };
    }

    private static DeleteOperation ReadDelete(ref MessagePackReader reader)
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
    private static Transaction ReadTransaction(ref MessagePackReader reader, int nesting, ref int room)
    {
        bool hasMore = nesting == OperationLimits.MaxNesting && reader.CreatePeekReader().ReadArrayHeader() == 5;
        Expect(ref reader, hasMore ? 5 : 3, "transaction");
        Compare[] compares = ReadElements<Compare>(ref reader, nesting, ref room);
        for (int i = 0; i < compares.Length; i++)
        {
            Expect(ref reader, 6, "compare");
            int target = reader.ReadInt32();
            int result = reader.ReadInt32();
            KeyRange range = ReadRange(ref reader);
            compares[i] = new Compare(
                range,
                (CompareTarget)target,
                (CompareOperator)result,
                reader.ReadInt64(),
                ReadBytes(ref reader)
            );
        }

        Operation[] success = ReadOperations(ref reader, nesting, ref room);
        Operation[] failure = ReadOperations(ref reader, nesting, ref room);
        return new Transaction(compares, success, failure)
        {
            IsGroup = hasMore && reader.ReadBoolean(),
            Turn = hasMore && !reader.TryReadNil() ? ReadTurn(ref reader) : null,
        };
    }

    private static TurnRequest ReadTurn(ref MessagePackReader reader)
    {
        Expect(ref reader, 3, "turn");
        long ticket = reader.ReadInt64();
        TurnStep step = (TurnStep)reader.ReadInt32();
        int ends = ReadCount(ref reader, 2 * TurnRequest.MaxKeys);
        if (ends % 2 != 0)
        {
            throw new CommandFormatException("A range of a turn has no end.");
        }

        List<KeyRange> keys = [];
        while (keys.Count < ends / 2)
        {
            keys.Add(ReadRange(ref reader));
        }

        return new TurnRequest(ticket, step, keys);
    }

    private static T[] ReadElements<T>(ref MessagePackReader reader, int nesting, ref int room)
    {
        int count = ReadCount(ref reader, Math.Min(room, nesting == 0 ? 0 : OperationLimits.MaxOperations));
        room -= count;
        return count == 0 ? [] : new T[count];
    }

    private static Operation[] ReadOperations(ref MessagePackReader reader, int nesting, ref int room)
    {
        Operation[] operations = ReadElements<Operation>(ref reader, nesting, ref room);
        for (int i = 0; i < operations.Length; i++)
        {
            Expect(ref reader, 2, "operation");
            int tag = reader.ReadInt32();
            operations[i] = tag switch
            {
                1 => ReadPut(ref reader),
                2 => ReadDelete(ref reader),
                3 => new RangeOperation(ReadQuery(ref reader)),
                4 => new NestedOperation(ReadTransaction(ref reader, nesting - 1, ref room)),
                5 => ReadConflict(ref reader),
                _ => throw new CommandFormatException(
                    $"Operation tag {tag} is not known to this version.",
                    isUnknownVersion: true
                ),
            };
        }

        return operations;
    }

    private static RangeQuery ReadQuery(ref MessagePackReader reader)
    {
        Expect(ref reader, 11, "range");
        int flags = ReadFlags(ref reader, 3);
        return new RangeQuery(ReadRange(ref reader))
        {
            KeysOnly = (flags & 1) != 0,
            CountOnly = (flags & 2) != 0,
            Limit = reader.ReadInt64(),
            Revision = new Revision(reader.ReadInt64()),
            SortOrder = (SortOrder)reader.ReadByte(),
            SortTarget = (SortTarget)reader.ReadByte(),
            MinModRevision = new Revision(reader.ReadInt64()),
            MaxModRevision = new Revision(reader.ReadInt64()),
            MinCreateRevision = new Revision(reader.ReadInt64()),
            MaxCreateRevision = new Revision(reader.ReadInt64()),
        };
    }

    internal static KeyRange ReadRange(ref MessagePackReader reader)
    {
        ReadOnlyMemory<byte> start = ReadBytes(ref reader);
        return new KeyRange(start, ReadBytes(ref reader));
    }

    /// <summary>
    /// Reads a byte string as a slice of the payload. A sequence over one block of memory has only one segment.
    /// </summary>
    internal static ReadOnlyMemory<byte> ReadBytes(ref MessagePackReader reader)
    {
        ReadOnlySequence<byte> bytes = reader.ReadBytes()
            ?? throw new CommandFormatException("Nil where bytes belong.");
        return bytes.First;
    }

    internal static int ReadFlags(ref MessagePackReader reader, int known)
    {
        int flags = reader.ReadInt32();
        return (flags & ~known) == 0
            ? flags
            : throw new CommandFormatException($"Flags {flags} are not known to this version.", isUnknownVersion: true);
    }

    internal static int ReadCount(ref MessagePackReader reader, int limit)
    {
        int count = reader.ReadArrayHeader();
        return count <= limit
            ? count
            : throw new CommandFormatException($"{count} elements in a list of at most {limit}.");
    }

    internal static void Expect(ref MessagePackReader reader, int fields, string what)
    {
        int count = reader.ReadArrayHeader();
        if (count != fields)
        {
            throw new CommandFormatException($"A {what} of {count} fields; it has {fields}.");
        }
    }

    private static ConflictOperation ReadConflict(ref MessagePackReader reader)
    {
        reader.ReadNil();
        return new();
    }
}
