using Loom.Core.Commands;
using Loom.Core.Model;
using Loom.Raft.Model;
using Loom.Store.Model;
using MessagePack;
using static Loom.Core.Commands.CommandFields;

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
            SliceReader reader = new(payload);
            int fields = reader.PeekArrayHeader();
            bool hasTrailer = fields is 6 or 7;
            Expect(ref reader, hasTrailer ? fields : 3, "command");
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

            if (fields == 7)
            {
                command.Level = ReadChoice(ref reader, FeatureLevel.First + 1, FeatureLevel.Newest, "feature level");
            }

            return reader.End ? command : throw new CommandFormatException("Bytes follow the command.");
        }
        catch (Exception exception) when (exception is not (CommandFormatException or OutOfMemoryException))
        {
            throw new CommandFormatException("Not a command: " + exception.Message, inner: exception);
        }
    }

    private static long ReadDate(ref SliceReader reader) =>
        reader.ReadInt64() is >= 0 and var date && date <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
            ? date
            : throw new CommandFormatException("The date of the command is out of range.");

    private static Command ReadOfCaller(ref SliceReader reader, ReadOnlyMemory<byte> payload)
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

    private static Command ReadBody(ref SliceReader reader, int kind, ReadOnlyMemory<byte> payload)
    {
        switch (kind)
        {
            case (int)CommandKind.Put:
                return new PutCommand(OperationReader.ReadPut(ref reader));
            case (int)CommandKind.Delete:
                return new DeleteCommand(OperationReader.ReadDelete(ref reader));
            case (int)CommandKind.Transaction:
                return new TransactionCommand(OperationReader.ReadTransaction(ref reader));
            case (int)CommandKind.Compact:
                return ReadCompact(ref reader);
            case (int)CommandKind.LeaseGrant:
                return ReadGrant(ref reader);
            case (int)CommandKind.LeaseRevoke:
                Expect(ref reader, 1, "revoke");
                return new LeaseRevokeCommand(reader.ReadInt64());
            case (int)CommandKind.LeaseRenew:
                return ReadRenew(ref reader);
            case (int)CommandKind.LeaseExpire:
                return ReadExpire(ref reader);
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

    private static CompactCommand ReadCompact(ref SliceReader reader)
    {
        bool hasFlags = reader.PeekArrayHeader() == 2;
        Expect(ref reader, hasFlags ? 2 : 1, "compact");
        return new CompactCommand(reader.ReadInt64()) { Erases = hasFlags && ReadFlags(ref reader, 1) == 1 };
    }

    private static LeaseGrantCommand ReadGrant(ref SliceReader reader)
    {
        int fields = reader.PeekArrayHeader() is var count and (3 or 4) ? count : 2;
        Expect(ref reader, fields, "grant");
        return new LeaseGrantCommand(
            reader.ReadInt64(),
            reader.ReadInt64(),
            fields > 2 ? (LeaseTraits)ReadFlags(ref reader, (int)LeaseTraits.All) : LeaseTraits.None
        )
        {
            Deadline = fields > 3 ? reader.ReadInt64() : 0,
        };
    }

    private static LeaseRenewCommand ReadRenew(ref SliceReader reader)
    {
        SliceReader ahead = reader.Ahead();
        if (ahead.ReadArrayHeader() == 0 || !ahead.IsNext(MessagePackType.Array))
        {
            return new LeaseRenewCommand(ReadLeases(ref reader));
        }

        Expect(ref reader, 2, "renew");
        long[] ids = ReadLeases(ref reader);
        return new LeaseRenewCommand(ids) { SilenceMilliseconds = ReadNumbers(ref reader, ids.Length) };
    }

    private static LeaseExpireCommand ReadExpire(ref SliceReader reader)
    {
        bool areSilent = reader.PeekArrayHeader() == 3;
        Expect(ref reader, areSilent ? 3 : 2, "expire");
        long term = reader.ReadInt64();
        long[] ids = ReadLeases(ref reader);
        return new LeaseExpireCommand(term, ids)
        {
            SilentExpiries = areSilent ? ReadNumbers(ref reader, ids.Length) : [],
        };
    }

    private static long[] ReadNumbers(ref SliceReader reader, int count)
    {
        Expect(ref reader, count, "list with a number for each lease");
        long[] numbers = new long[count];
        for (int i = 0; i < count; i++)
        {
            numbers[i] = reader.ReadInt64();
        }

        return numbers;
    }

    private static AlarmCommand ReadAlarm(ref SliceReader reader)
    {
        Expect(ref reader, 3, "alarm");
        int flags = ReadFlags(ref reader, 3);
        byte kind = reader.ReadByte();
        return kind is >= (byte)AlarmKind.NoSpace and <= (byte)Alarm.RestorePause
            ? new AlarmCommand(
                (flags & 1) != 0,
                new Alarm((AlarmKind)kind, new MemberId(reader.ReadUInt64()), (flags & 2) != 0)
            )
            : throw new CommandFormatException(
                $"Alarm kind {kind} is not known to this version.",
                isUnknownVersion: true
            );
    }

    private static long[] ReadLeases(ref SliceReader reader)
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
}
