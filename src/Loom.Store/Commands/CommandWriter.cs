using System.Buffers;
using Loom.Core.Commands;
using Loom.Core.Model;
using Loom.Raft.Model;
using Loom.Store.Model;
using MessagePack;
using SerializerFoundation;

namespace Loom.Store.Commands;

/// <summary>
/// Encodes a command into the bytes of a log entry. The format is MessagePack, written by hand without reflection, so
/// that the same command has the same bytes on every runtime.
/// </summary>
/// <remarks>
/// <code>
/// payload     = [ format:1, kind, body ]                            from the cluster or the embedding process
///             | [ format:2, kind, [ user, auth revision, body ] ]   from a caller
///               16 is added to the format if the command reads values.
///               Three more fields may follow: the date or 0 (uint64), the budget of work (uint32), and the max size
///               of the state (uint64). Above the first feature level, that level is a fourth.
/// compact     = [ revision ] | [ revision, flags ]                  flags: 1 erases
/// grant       = [ lease, seconds ] | [ lease, seconds, traits ]     traits: 1 ends with its keys, 2 reserved
///             | [ lease, seconds, traits, deadline ]                from feature level 2 on
/// revoke      = [ lease ]
/// renew       = [ lease… ] | [ [ lease… ], [ silence… ] ]           ascending
/// expire      = [ term, [ lease… ], [ expiry… ]? ]                  ascending
/// alarm       = [ flags, kind, member ]                             flags: 1 raises, 2 automatic
/// </code>
/// <para>Integers take their shortest form, and bytes have the bin type. <see cref="AuthCommandCodec"/> has the bodies
/// for users and roles, and <see cref="ImportStepCodec"/> those of an import. <see cref="OperationWriter"/> has those of
/// a put, a delete and a transaction.</para>
/// </remarks>
internal static class CommandWriter
{
    public const int Format = 1;
    public const int FormatWithCaller = 2;

    /// <summary>
    /// This flag is added to the format if the outcome depends on stored values, so that the applier sees that without
    /// decoding.
    /// </summary>
    public const int ReadsValuesFlag = 16;

    /// <summary>The max size of the buffer that a thread keeps for its next command.</summary>
    private const int MaxKeptBytes = 64 << 10;

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? kept;

    /// <summary>Returns the bytes that the date, the budget and the level add. They do not count as part of a request.</summary>
    public static int TrailerBytes(int level) => 9 + 5 + 9 + (level == FeatureLevel.First ? 0 : 1);

    public static byte[] Encode(Command command)
    {
        bool needsTrailer =
            command.Date > 0 || command.Budget != WorkBudget.Default || command.Level > FeatureLevel.First;
        return Write(command, command.Date, needsTrailer ? command.Budget : null, level: command.Level).ToArray();
    }

    /// <summary>
    /// Encodes a command into this thread's buffer. The bytes are valid until the thread encodes another command.
    /// </summary>
    /// <param name="command">The command.</param>
    /// <param name="date">The <see cref="Command.Date"/> to write, or 0 for none.</param>
    /// <param name="budget">The full budget, or null to write neither a budget nor the date.</param>
    /// <param name="isFirstTry">True to write only the part of the budget that the command's size earns it.</param>
    /// <param name="level">The <see cref="Command.Level"/> to write after the budget.</param>
    public static ReadOnlySpan<byte> Write(
        Command command,
        long date,
        WorkBudget? budget,
        bool isFirstTry = false,
        int level = FeatureLevel.First
    )
    {
        // Take the buffer away while it is in use, because a list of operations is the caller's code and may itself
        // write.
        ArrayBufferWriter<byte> buffer = kept ?? new();
        kept = null;
        buffer.ResetWrittenCount();
        _ = buffer.GetSpan(EstimateBytes(command));
        BufferWriterWriteBuffer writer = new(buffer);
        writer.WriteArrayHeader(
            budget is null ? 3
            : level == FeatureLevel.First ? 6
            : 7
        );
        writer.WriteInt32(
            (command.Caller is null ? Format : FormatWithCaller) | (ReadsValues(command) ? ReadsValuesFlag : 0)
        );
        writer.WriteByte((byte)command.Kind);
        if (command.Caller is { } caller)
        {
            writer.WriteArrayHeader(3);
            AuthCommandCodec.WriteName(ref writer, caller.User);
            writer.WriteInt64(caller.AuthRevision);
        }

        WriteBody(ref writer, command);
        if (budget is { } full)
        {
            writer.Flush();
            WorkBudget own = isFirstTry ? full.ForFirstTry(buffer.WrittenCount) : full;
            writer.WriteForcedUInt64((ulong)date);
            writer.WriteForcedUInt32((uint)own.Bytes);
            writer.WriteForcedUInt64((ulong)own.MaxStateBytes);
            if (level != FeatureLevel.First)
            {
                writer.WriteInt32(level);
            }
        }

        writer.Flush();
        kept = buffer.Capacity <= MaxKeptBytes ? buffer : null;
        return buffer.WrittenSpan;
    }

    // The offset of the kind in [ format, kind, body ]. The array's header and the format take one byte each.
    private const int KindAt = 2;

    /// <summary>
    /// Returns the kind of an encoded command without decoding it, or 0 if the payload is too short to have one.
    /// </summary>
    public static CommandKind KindOf(ReadOnlySpan<byte> payload) =>
        payload.Length <= KindAt ? 0 : (CommandKind)payload[KindAt];

    public static bool ReadsValues(ReadOnlySpan<byte> payload) =>
        payload.Length > KindAt && (payload[KindAt - 1] & ReadsValuesFlag) != 0;

    /// <summary>
    /// Returns whether a command compares a value, or has a put that needs the stored record of its key.
    /// </summary>
    public static bool ReadsValues(Command command) =>
        command is PutCommand put
            ? ReadsValues(put.Put)
            : command is TransactionCommand transaction && ReadsValues(transaction.Transaction);

    private static bool ReadsValues(Transaction transaction)
    {
        for (int i = 0; i < transaction.Compares.Count; i++)
        {
            if (transaction.Compares[i].ReadsValues)
            {
                return true;
            }
        }

        return transaction.Success.Any(ReadsValues) || transaction.Failure.Any(ReadsValues);
    }

    private static bool ReadsValues(Operation operation) =>
        operation is PutOperation { ReadsRecord: true } or IndexOperation { ReadsRecords: true }
        || (operation is NestedOperation nested && ReadsValues(nested.Transaction));

    /// <summary>
    /// Returns whether a command may share a log entry with other writes (rule P7). Only puts, deletes and transactions
    /// may, because other kinds can use their entry's index as an id. A command that reads values may not either: it
    /// may have to wait for a repair (rule S9), and an entry cannot pause in the middle.
    /// </summary>
    public static bool MayShare(ReadOnlySpan<byte> payload) =>
        KindOf(payload) is CommandKind.Put or CommandKind.Delete or CommandKind.Transaction && !ReadsValues(payload);

    private static void WriteBody(ref BufferWriterWriteBuffer writer, Command command)
    {
        switch (command)
        {
            case PutCommand put:
                OperationWriter.Write(ref writer, put.Put);
                break;
            case DeleteCommand delete:
                OperationWriter.Write(ref writer, delete.Delete);
                break;
            case TransactionCommand transaction:
                OperationWriter.Write(ref writer, transaction.Transaction, isOutermost: true);
                break;
            case CompactCommand compact:
                writer.WriteArrayHeader(compact.Erases ? 2 : 1);
                writer.WriteInt64(compact.Revision);
                if (compact.Erases)
                {
                    writer.WriteInt32(1);
                }

                break;
            case LeaseGrantCommand { Deadline: not 0 } timed:
                writer.WriteArrayHeader(4);
                writer.WriteInt64(timed.Id);
                writer.WriteInt64(timed.Seconds);
                writer.WriteInt32((int)timed.Traits);
                writer.WriteInt64(timed.Deadline);
                break;
            case LeaseGrantCommand grant:
                writer.WriteArrayHeader(grant.Traits == LeaseTraits.None ? 2 : 3);
                writer.WriteInt64(grant.Id);
                writer.WriteInt64(grant.Seconds);
                if (grant.Traits != LeaseTraits.None)
                {
                    writer.WriteInt32((int)grant.Traits);
                }

                break;
            case LeaseRevokeCommand revoke:
                writer.WriteArrayHeader(1);
                writer.WriteInt64(revoke.Id);
                break;
            case LeaseRenewCommand { SilenceMilliseconds.Count: > 0 } heartbeats:
                writer.WriteArrayHeader(2);
                Write(ref writer, heartbeats.Ids);
                Write(ref writer, heartbeats.SilenceMilliseconds);
                break;
            case LeaseRenewCommand renew:
                Write(ref writer, renew.Ids);
                break;
            case LeaseExpireCommand expire:
                writer.WriteArrayHeader(expire.SilentExpiries.Count > 0 ? 3 : 2);
                writer.WriteInt64(expire.Term);
                Write(ref writer, expire.Ids);
                if (expire.SilentExpiries.Count > 0)
                {
                    Write(ref writer, expire.SilentExpiries);
                }

                break;
            case AlarmCommand alarm:
                writer.WriteArrayHeader(3);
                writer.WriteInt32((alarm.Raises ? 1 : 0) | (alarm.Alarm.IsAutomatic ? 2 : 0));
                writer.WriteByte((byte)alarm.Alarm.Kind);
                writer.WriteUInt64(alarm.Alarm.MemberId.Value);
                break;
            case ImportStep step:
                ImportStepCodec.Write(ref writer, step);
                break;
            default:
                AuthCommandCodec.Write(ref writer, command);
                break;
        }
    }

    private static int EstimateBytes(Command command)
    {
        if (command is PutCommand put)
        {
            return put.Put.Key.Length + put.Put.Value.Length + 40 + TrailerBytes(FeatureLevel.Newest);
        }

        return command is ImportRecords step ? ImportStepCodec.EstimateBytes(step) : 256;
    }

    private static void Write(ref BufferWriterWriteBuffer writer, IReadOnlyList<long> leases)
    {
        writer.WriteArrayHeader(leases.Count);
        for (int i = 0; i < leases.Count; i++)
        {
            writer.WriteInt64(leases[i]);
        }
    }
}
