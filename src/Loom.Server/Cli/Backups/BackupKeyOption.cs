using System.CommandLine;

namespace Loom.Server.Cli.Backups;

/// <summary><c>--backup-key-file</c>. A key is never an argument: other users of the machine can read arguments.</summary>
internal sealed class BackupKeyOption
{
    private const string Variable = "LOOM_BACKUP_KEY_FILE";

    private readonly Option<string?> option = new("--backup-key-file") { HelpName = "file" };

    public BackupKeyOption(Command command, string help = "decrypt the backup with a key of this file")
    {
        option.Description = $"{help} ({Variable})";
        command.Options.Add(option);
    }

    /// <summary>Null: neither the option nor its variable is given. An empty option is refused: a variable that is not set must not switch encryption off.</summary>
    public string? Path(ParseResult parsed, CommandSession session) =>
        parsed.GetValue(option) is var path and not ""
            ? path ?? Shell.ContextChoice.Text(session.Context.Environment[Variable])
            : throw CommandException.Usage("--backup-key-file is empty", "name a key file");

    /// <summary>Null: the option is not given. Call it inside <see cref="LocalFiles"/>, which explains its failures.</summary>
    public LoomBackupKeys? Load(ParseResult parsed, CommandSession session) =>
        Path(parsed, session) is { } path ? LoomBackupKeys.Load(path) : null;
}
