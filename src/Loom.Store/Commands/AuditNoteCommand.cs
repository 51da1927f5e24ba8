namespace Loom.Store.Commands;

/// <summary>
/// Changes nothing. It puts an act that is no command into the log, so that the audit feed of every member has it at the
/// same place (decision 0047). The member that acts proposes it as its own, after it has authorized the caller.
/// </summary>
/// <param name="Operation">The name in the feed, such as "backup".</param>
/// <param name="Actor">What kind of caller asked.</param>
/// <param name="User">Its name; empty unless it is a user.</param>
/// <param name="Member">The name of the member that was asked.</param>
/// <param name="Text">What was asked for.</param>
internal sealed record AuditNoteCommand(string Operation, AuditActor Actor, string User, string Member, string Text)
    : ControlCommand(CommandKind.AuditNote)
{
    /// <summary>Of each text. In UTF-8 they fit <see cref="CommandLimits.MaxNameBytes"/>.</summary>
    public const int MaxChars = CommandLimits.MaxNameBytes / 3;

    public const string Backup = "backup";
    public const string MembersRequest = "members-request";
    public const string SettingRequest = "setting-request";
}
