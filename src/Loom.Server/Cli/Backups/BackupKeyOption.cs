using System.CommandLine;

namespace Loom.Server.Cli.Backups;

/// <summary>
/// The option <c>--backup-key-file</c>. The key itself is never an argument, because other users of the machine can
/// read the arguments of a process.
/// </summary>
internal sealed class BackupKeyOption
{
    private const string Variable = "LOOM_BACKUP_KEY_FILE";

    private readonly Option<string?> option = new("--backup-key-file") { HelpName = "file" };

    public BackupKeyOption(Command command, string help = "decrypt the backup with a key of this file")
    {
        option.Description = $"{help} ({Variable})";
        command.Options.Add(option);
    }

    /// <summary>Returns the path of the key file that the option's variable names, or null if that is not set.</summary>
    public static string? FromEnvironment(CommandSession session) =>
        Shell.ContextChoice.Text(session.Context.Environment[Variable]);

    /// <summary>
    /// Returns the path of the key file, or null if neither the option nor its variable is given. An empty option is
    /// refused, so that an unset variable in a script does not turn encryption off.
    /// </summary>
    public string? Path(ParseResult parsed, CommandSession session) =>
        parsed.GetValue(option) is var path and not ""
            ? path ?? FromEnvironment(session)
            : throw CommandException.Usage("--backup-key-file is empty", "name a key file");

    /// <summary>
    /// Loads the keys, or returns null if no key file is named. Call it inside <see cref="LocalFiles"/>, which explains
    /// its failures.
    /// </summary>
    public LoomBackupKeys? Load(ParseResult parsed, CommandSession session) =>
        Path(parsed, session) is { } path ? LoomBackupKeys.Load(path) : null;
}
