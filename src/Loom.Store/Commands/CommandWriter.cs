using System.Buffers;
using Loom.Store.Model;
using MessagePack;

namespace Loom.Store.Commands;

/// <summary>
/// Command → bytes, MessagePack by hand (no reflection, one form per command):
/// <code>
/// payload     = [ format:1, kind, body ]                         the cluster's own, or the embedding process's
///             | [ format:2, kind, [ user, auth revision, body ] ]   a caller's
///                                                                format + 16: it reads values
///                                                                it may have a fourth field: its date, always as uint64
/// put         = [ flags, key, value, lease ]                     flags: 1 previous pair, 2 ignore value, 4 ignore lease, 8 adds
///                                                                it may have a fifth field: indexed values
/// delete      = [ flags, start, end ]                            flags: 1 previous pairs
/// transaction = [ [compare…], [operation…], [operation…] ]       operation = [ tag, body ]; tag: 1 put, 2 delete, 3 range, 4 transaction, 5 conflict (nil)
///                                                                the outermost one may have two more fields: whether it is a group, and nil or a turn
/// turn        = [ ticket, step, [ start, end, … ] ]
/// compare     = [ target, result, start, end, number, value ]
/// range       = [ flags, start, end, limit, revision, order, target, minMod, maxMod, minCreate, maxCreate ]     flags: 1 keys only, 2 count only
/// compact     = [ revision ]
/// grant       = [ lease, seconds ] | [ lease, seconds, traits ]  traits: 1 ends with its keys, 2 reserved
/// revoke      = [ lease ]
/// renew       = [ lease… ]                                       ascending
/// expire      = [ term, [ lease… ] ]                             ascending
/// alarm       = [ flags, kind, member ]                          flags: 1 raises, 2 automatic
/// </code>
/// The bodies for users and roles are <see cref="AuthCommandCodec"/>'s. Integers take their shortest form, bytes the
/// bin type; the same command has the same bytes on every runtime.
/// </summary>
internal static class CommandWriter
{
    public const int Format = 1;
    public const int FormatWithCaller = 2;

    /// <summary>Added to the format if the outcome depends on stored values. So the applier sees that without decoding.</summary>
    public const int ReadsValuesFlag = 16;

    /// <summary>What a date adds to a payload.</summary>
    public const int DateBytes = 9;

    /// <summary>A thread keeps no larger buffer for its next command.</summary>
    private const int MaxKeptBytes = 64 << 10;

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? kept;

    public static byte[] Encode(Command command) => Write(command, command.Date).ToArray();

    /// <summary>The bytes are valid until this thread writes another command.</summary>
    /// <param name="command">What to write.</param>
    /// <param name="date">Its <see cref="Command.Date"/>.</param>
    public static ReadOnlySpan<byte> Write(Command command, long date = 0)
    {
        // Taken away while it is used: a list of operations is the caller's code, and may write, too.
        ArrayBufferWriter<byte> buffer = kept ?? new();
        kept = null;
        buffer.ResetWrittenCount();
        _ = buffer.GetSpan(EstimateBytes(command));
        MessagePackWriter writer = new(buffer);
        writer.WriteArrayHeader(date > 0 ? 4 : 3);
        writer.Write(
            (command.Caller is null ? Format : FormatWithCaller) | (ReadsValues(command) ? ReadsValuesFlag : 0)
        );
        writer.Write((byte)command.Kind);
        if (command.Caller is { } caller)
        {
            writer.WriteArrayHeader(3);
            AuthCommandCodec.WriteName(ref writer, caller.User);
            writer.Write(caller.AuthRevision);
        }

        WriteBody(ref writer, command);
        if (date > 0)
        {
            writer.WriteUInt64((ulong)date);
        }

        writer.Flush();
        kept = buffer.Capacity <= MaxKeptBytes ? buffer : null;
        return buffer.WrittenSpan;
    }

    // [ format, kind, body ]: the array's header and the format take a byte each.
    private const int KindAt = 2;

    /// <summary>Kind of an encoded command, looked at without decoding it; 0: it is none.</summary>
    public static CommandKind KindOf(ReadOnlySpan<byte> payload) =>
        payload.Length <= KindAt ? 0 : (CommandKind)payload[KindAt];

    public static bool ReadsValues(ReadOnlySpan<byte> payload) =>
        payload.Length > KindAt && (payload[KindAt - 1] & ReadsValuesFlag) != 0;

    /// <summary>Whether it compares a value, or has a put that needs the record of its key.</summary>
    public static bool ReadsValues(Command command) =>
        command is PutCommand put
            ? ReadsValues(put.Put)
            : command is TransactionCommand transaction && ReadsValues(transaction.Transaction);

    private static bool ReadsValues(Transaction transaction)
    {
        for (int i = 0; i < transaction.Compares.Count; i++)
        {
            if (transaction.Compares[i].Target == CompareTarget.Value)
            {
                return true;
            }
        }

        return transaction.Success.Any(ReadsValues) || transaction.Failure.Any(ReadsValues);
    }

    private static bool ReadsValues(Operation operation) =>
        operation is PutOperation { ReadsRecord: true }
        || (operation is NestedOperation nested && ReadsValues(nested.Transaction));

    /// <summary>
    /// Whether it may share an entry (P7). Other kinds may take their entry's index for a name. A command that reads
    /// values may have to wait for them (S9), and an entry cannot pause in the middle.
    /// </summary>
    public static bool MayShare(ReadOnlySpan<byte> payload) =>
        KindOf(payload) is CommandKind.Put or CommandKind.Delete or CommandKind.Transaction && !ReadsValues(payload);

    /// <summary>The kind in words, for the log.</summary>
    public static string Describe(CommandKind of) =>
        of switch
        {
            CommandKind.Put => "a put",
            CommandKind.Delete => "a delete",
            CommandKind.Transaction => "a transaction",
            CommandKind.LeaseRevoke => "the end of a lease",
            CommandKind.LeaseExpire => "the end of leases that were due",
            CommandKind kind => $"a command of kind {kind}",
        };

    private static void WriteBody(ref MessagePackWriter writer, Command command)
    {
        switch (command)
        {
            case PutCommand put:
                Write(ref writer, put.Put);
                break;
            case DeleteCommand delete:
                Write(ref writer, delete.Delete);
                break;
            case TransactionCommand transaction:
                Write(ref writer, transaction.Transaction, isOutermost: true);
                break;
            case CompactCommand compact:
                writer.WriteArrayHeader(compact.Erases ? 2 : 1);
                writer.Write(compact.Revision);
                if (compact.Erases)
                {
                    writer.Write(1);
                }

                break;
            case LeaseGrantCommand grant:
                writer.WriteArrayHeader(grant.Traits == LeaseTraits.None ? 2 : 3);
                writer.Write(grant.Id);
                writer.Write(grant.Seconds);
                if (grant.Traits != LeaseTraits.None)
                {
                    writer.Write((int)grant.Traits);
                }

                break;
            case LeaseRevokeCommand revoke:
                writer.WriteArrayHeader(1);
                writer.Write(revoke.Id);
                break;
            case LeaseRenewCommand renew:
                Write(ref writer, renew.Ids);
                break;
            case LeaseExpireCommand expire:
                writer.WriteArrayHeader(2);
                writer.Write(expire.Term);
                Write(ref writer, expire.Ids);
                break;
            case AlarmCommand alarm:
                writer.WriteArrayHeader(3);
                writer.Write((alarm.Raises ? 1 : 0) | (alarm.Alarm.IsAutomatic ? 2 : 0));
                writer.Write((byte)alarm.Alarm.Kind);
                writer.Write(alarm.Alarm.MemberId.Value);
                break;
            case ImportStep step:
                ImportStepCodec.Write(ref writer, step);
                break;
            default:
                AuthCommandCodec.Write(ref writer, command);
                break;
        }
    }

    private static int EstimateBytes(Command command) =>
        command is PutCommand put ? put.Put.Key.Length + put.Put.Value.Length + 40 + DateBytes
        : command is ImportRecords step ? ImportStepCodec.EstimateBytes(step)
        : 256;

    private static void Write(ref MessagePackWriter writer, IReadOnlyList<long> leases)
    {
        writer.WriteArrayHeader(leases.Count);
        for (int i = 0; i < leases.Count; i++)
        {
            writer.Write(leases[i]);
        }
    }

    private static void Write(ref MessagePackWriter writer, PutOperation put)
    {
        writer.WriteArrayHeader(put.IndexedValues.IsEmpty ? 4 : 5);
        writer.Write(
            (put.IncludePrevious ? 1 : 0) | (put.KeepValue ? 2 : 0) | (put.KeepLease ? 4 : 0) | (put.Adds ? 8 : 0)
        );
        writer.Write(put.Key.Span);
        writer.Write(put.Value.Span);
        writer.Write(put.Lease.Number);
        if (!put.IndexedValues.IsEmpty)
        {
            writer.Write(put.IndexedValues.Span);
        }
    }

    private static void Write(ref MessagePackWriter writer, DeleteOperation delete)
    {
        writer.WriteArrayHeader(3);
        writer.Write(delete.IncludePrevious ? 1 : 0);
        Write(ref writer, delete.Range);
    }

    private static void Write(ref MessagePackWriter writer, KeyRange range)
    {
        writer.Write(range.Start.Span);
        writer.Write(range.End.Span);
    }

    private static void Write(ref MessagePackWriter writer, Transaction transaction, bool isOutermost = false)
    {
        bool hasMore = isOutermost && (transaction.IsGroup || transaction.Turn is not null);
        writer.WriteArrayHeader(hasMore ? 5 : 3);
        writer.WriteArrayHeader(transaction.Compares.Count);
        foreach (Compare compare in transaction.Compares.Each())
        {
            writer.WriteArrayHeader(6);
            writer.Write((int)compare.Target);
            writer.Write((int)compare.Operator);
            Write(ref writer, compare.Range);
            writer.Write(compare.Number);
            writer.Write(compare.Value.Span);
        }

        Write(ref writer, transaction.Success);
        Write(ref writer, transaction.Failure);
        if (hasMore)
        {
            writer.Write(transaction.IsGroup);
            Write(ref writer, transaction.Turn);
        }
    }

    private static void Write(ref MessagePackWriter writer, TurnRequest? turn)
    {
        if (turn is null)
        {
            writer.WriteNil();
            return;
        }

        writer.WriteArrayHeader(3);
        writer.Write(turn.Ticket);
        writer.Write((int)turn.Step);
        writer.WriteArrayHeader(2 * turn.Keys.Count);
        foreach (KeyRange key in turn.Keys)
        {
            Write(ref writer, key);
        }
    }

    private static void Write(ref MessagePackWriter writer, IReadOnlyList<Operation> operations)
    {
        writer.WriteArrayHeader(operations.Count);
        foreach (Operation operation in operations.Each())
        {
            writer.WriteArrayHeader(2);
            switch (operation)
            {
                case PutOperation put:
                    writer.Write(1);
                    Write(ref writer, put);
                    break;
                case DeleteOperation delete:
                    writer.Write(2);
                    Write(ref writer, delete);
                    break;
                case RangeOperation range:
                    writer.Write(3);
                    Write(ref writer, range.Query);
                    break;
                case ConflictOperation:
                    writer.Write(5);
                    writer.WriteNil();
                    break;
                case NestedOperation nested:
                    writer.Write(4);
                    Write(ref writer, nested.Transaction);
                    break;
                default:
                    throw new ArgumentOutOfRangeException(nameof(operations));
            }
        }
    }

    private static void Write(ref MessagePackWriter writer, RangeQuery query)
    {
        writer.WriteArrayHeader(11);
        writer.Write((query.KeysOnly ? 1 : 0) | (query.CountOnly ? 2 : 0));
        Write(ref writer, query.Range);
        writer.Write(query.Limit);
        writer.Write(query.Revision.Number);
        writer.Write((byte)query.SortOrder);
        writer.Write((byte)query.SortTarget);
        writer.Write(query.MinModRevision.Number);
        writer.Write(query.MaxModRevision.Number);
        writer.Write(query.MinCreateRevision.Number);
        writer.Write(query.MaxCreateRevision.Number);
    }
}
