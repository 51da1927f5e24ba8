using Loom.Store.Commands;
using Loom.Store.Mvcc;

namespace Loom.Store.Apply;

/// <summary>
/// How many bytes of records a payload may become, from above, looked at without decoding it: a put becomes one record,
/// which holds what the payload holds; a transaction many, of which the smallest takes 10 bytes in the payload and 72
/// in the store.
/// </summary>
internal static class RecordSpace
{
    /// <summary>Our header of a record and what FASTER puts around it, rounded up.</summary>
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

            // Damaged, or of a newer version: it writes no record, because it is refused when it is decoded.
            CommandKind kind => Enum.IsDefined(kind) ? throw new ArgumentOutOfRangeException(nameof(payload)) : 0,
        };
}
