using System.CommandLine;
using Loom.Platform;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Backups;

/// <summary>
/// Defines <c>loom backup save FILE</c>, which writes a member's state to a file. The file gets its name only after it
/// has been verified.
/// </summary>
internal static class SaveCommand
{
    public static Command Create(CommandLineOptions common)
    {
        Command command = new(
            "save",
            "Write the state of a member to a file, online; it is verified before it gets its name"
        );
        Argument<string> file = command.Argument<string>(
            "file",
            "the file to write, s3://BUCKET/PREFIX/NAME, or - for standard output"
        );
        Option<bool> force = command.Flag("--force", "replace FILE if it exists");
        Option<string?> folder = command.Option<string?>(
            "--observer-dir",
            "save the folder that a stopped observer has left, instead of the state of a running node",
            "folder"
        );
        BackupKeyOption key = new(command, "encrypt the backup with the newest key of this file");
        return common.SetAction(command, async (parsed, session) =>
        {
            string path = parsed.GetValue(file)!;
            LoomBackupKeys? keys = await LocalFiles.RunAsync(() => key.Load(parsed, session));
            LoomBackupSaveOptions options = new() { EncryptionKeys = keys, Overwrite = parsed.GetValue(force) };
            if (parsed.GetValue(folder) is { } stopped)
            {
                return await LocalFiles.RunAsync(() =>
                    StoppedObserver.ReadAsync(stopped, state => SaveAsync(state, path, options, session))
                );
            }

            await using SnapshotSource source = new(session);
            return await SaveAsync(source, path, options, session);
        });
    }

    private static async Task<int> SaveAsync(
        Stream source,
        string path,
        LoomBackupSaveOptions options,
        CommandSession session
    )
    {
        if (path == "-" || NativeCalls.IsStandardOutput(path))
        {
            return ExitOf(await LocalFiles.RunAsync(() => PipeAsync(source, options.EncryptionKeys, session)), session);
        }

        (LoomBackupStorage storage, string name) = BackupPlace.OfOne(path);
        LoomBackupReport report = await LocalFiles.RunAsync(() =>
            LoomBackup.SaveAsync(source, storage, name, options, session.CancellationToken)
        );
        session.Progress.Clear();
        BackupText.Write(session.Data, report);
        return ExitOf(report, session);
    }

    /// <summary>
    /// Returns the exit code, which is a warning if the backup has no keys or lacks values. A script that saves the
    /// backups of an emptied cluster must not go on as if all were well.
    /// </summary>
    private static int ExitOf(LoomBackupReport report, CommandSession session)
    {
        if (report.KeyCount > 0)
        {
            return BackupText.WarnOfLostValues(report, session);
        }

        session.Note(
            "warning: the backup is saved, but holds no key. If the cluster should have keys, keep the older backups"
        );
        return ExitCode.Warning;
    }

    private static async Task<LoomBackupReport> PipeAsync(Stream source, LoomBackupKeys? keys, CommandSession session)
    {
        if (session.Context.IsTerminal)
        {
            throw CommandException.Usage(
                "a backup is not written to a terminal",
                "name a file, or send standard output to another program"
            );
        }

        await using Stream output = session.Context.OpenBinaryOutput();
        LoomBackupReport report = await LoomBackup.CopyAsync(source, output, keys, session.CancellationToken);
        if (session.Context.IsOutputClosed())
        {
            throw CommandException.Failure(
                "the program that read the backup has ended, so it may lack a part",
                "see why that program ended, and save the backup again"
            );
        }

        session.Note($"note: wrote revision {report.Revision} with {report.KeyCount} keys, hash {report.Hash}");
        return report;
    }
}
