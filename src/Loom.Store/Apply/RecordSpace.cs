using Loom.Store.Commands;
using Loom.Store.Mvcc;

namespace Loom.Store.Apply;

/// <summary>Gives an upper bound for the bytes of records that a payload may become, without decoding it.</summary>
/// <remarks>
/// A put becomes one record with the same key and value. A transaction may become many, and in the worst case a put of
/// 10 bytes in the payload takes 72 in the store.
/// </remarks>
internal static class RecordSpace
{
    /// <summary>The bytes that Loom's header and FASTER add to each record, rounded up.</summary>
    public const int PerRecord = RecordCodec.HeaderBytes + 51;

    private const int PerByteOfTransaction = 8;

    public static long Of(ReadOnlySpan<byte> payload) =>
        CommandWriter.KindOf(payload) switch
        {
            CommandKind.Put => payload.Length + PerRecord,
            CommandKind.Transaction or CommandKind.ImportRecords => (long)PerByteOfTransaction * payload.Length,
            CommandKind.Delete
            or CommandKind.Compact
            or CommandKind.LeaseGrant
            or CommandKind.LeaseRevoke
            or CommandKind.LeaseRenew
            or CommandKind.LeaseExpire
            or CommandKind.Alarm
            or CommandKind.AuthSwitch
            or CommandKind.UserAdd
            or CommandKind.UserDelete
            or CommandKind.UserPassword
            or CommandKind.UserRole
            or CommandKind.Role
            or CommandKind.RolePermission
            or CommandKind.Authenticate
            or CommandKind.AuditNote
            or CommandKind.ImportBegin
            or CommandKind.ImportLeases
            or CommandKind.ImportFinish
            or CommandKind.TokenUse => 0,

            // An undefined kind is damaged or of a newer version. It fails to decode, so it writes no record.
            CommandKind kind => Enum.IsDefined(kind) ? throw new ArgumentOutOfRangeException(nameof(payload)) : 0,
        };
}
