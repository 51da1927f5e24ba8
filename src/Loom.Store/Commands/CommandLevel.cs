namespace Loom.Store.Commands;

/// <summary>
/// The feature level of the cluster that a command needs (0030). A member below that level stops at the command, so it
/// must not be in the log before the last member is upgraded.
/// </summary>
internal static class CommandLevel
{
    /// <summary>Every version of Loom reads these commands.</summary>
    public const int First = 5;

    /// <summary>
    /// Uses of tokens, owners of leases, and more operations or bytes in a request. Some versions wrote them before
    /// there were levels, so a log may have them at <see cref="First"/>.
    /// </summary>
    public const int Extended = 6;

    /// <summary><see cref="AuditNoteCommand"/>.</summary>
    public const int AuditNotes = 7;

    /// <summary>Longest payload at <see cref="First"/>: older members store each record whole.</summary>
    public const int FirstPayloadBytes = 1792 * 1024;

    /// <summary>What an encoded command needs.</summary>
    public static int Of(ReadOnlySpan<byte> payload) =>
        CommandWriter.KindOf(payload) == CommandKind.AuditNote ? AuditNotes
        : payload.Length > FirstPayloadBytes
        || CommandWriter.KindOf(payload)
            is CommandKind.TokenUse
                or CommandKind.LargeTransaction
                or CommandKind.OwnedLeaseGrant
            ? Extended
        : First;
}
