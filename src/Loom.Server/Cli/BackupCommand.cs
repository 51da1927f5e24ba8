using System.CommandLine;
using Loom.Server.Errors;
using Loom.Store;

namespace Loom.Server.Cli;

/// <summary><c>loom backup FILE</c>: a member's state into a file, which is verified before it gets its name.</summary>
internal static class BackupCommand
{
    public static Command Create(CommandLineOptions common)
    {
        Argument<string> file = new("file") { Description = "the file to write" };
        Option<bool> force = new("--force") { Description = "replace FILE if it exists" };
        Command command = new(
            "backup",
            "Write the state of a member to a file, online; it is verified before it gets its name"
        );
        command.Arguments.Add(file);
        command.Options.Add(force);
        common.SetAction(command, async (parsed, session) =>
        {
            string path = parsed.GetValue(file)!;
            await using SnapshotSource source = new(session);
            LoomBackupReport report = await LocalFiles
                .RunAsync(() => LoomBackup.SaveAsync(source, path, parsed.GetValue(force), session.CancellationToken))
                .ConfigureAwait(false);
            session.Progress.Clear();
            BackupText.Write(session.Data, report);
            return ExitCode.Ok;
        });
        return command;
    }
}
