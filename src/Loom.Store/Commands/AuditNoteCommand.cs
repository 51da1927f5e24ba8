namespace Loom.Store.Commands;

/// <summary>
/// Records an action that is not a command itself, such as a backup, and changes no state. It goes through the log so
/// that the audit feed of every member has it at the same position (decision 0047). The acting member proposes it in
/// its own name, after it has authorized the caller.
/// </summary>
/// <param name="Operation">The name of the action in the feed, such as "backup".</param>
/// <param name="Actor">The kind of caller that asked.</param>
/// <param name="User">The caller's name. It is empty unless the caller is a user.</param>
/// <param name="Member">The name of the member that was asked.</param>
/// <param name="Text">A description of what was asked for.</param>
internal sealed record AuditNoteCommand(string Operation, AuditActor Actor, string User, string Member, string Text)
    : ControlCommand(CommandKind.AuditNote)
{
    /// <summary>
    /// The max length of each text, in characters. It then fits <see cref="CommandLimits.MaxNameBytes"/> in UTF-8.
    /// </summary>
    public const int MaxChars = CommandLimits.MaxNameBytes / 3;

    public const string Backup = "backup";
    public const string MembersRequest = "members-request";
    public const string SettingRequest = "setting-request";
}
