using System.CommandLine;
using System.Globalization;
using Loom.Server.Cli.Data;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;
using Loom.Store.Backups;
using Loom.Store.Model;

namespace Loom.Server.Cli.Backups;

/// <summary>Defines <c>loom backup</c> and its subcommands. Only <c>save</c> calls a member.</summary>
internal static class BackupCommands
{
    public static Command Create(CommandLineOptions common) =>
        new("backup", "Save, list, test and restore backups, and make their keys")
        {
            SaveCommand.Create(common),
            List(common),
            Test(common),
            RestoreCommand.Create(common),
            Key(common),
        };

    private static Command List(CommandLineOptions common)
    {
        Command command = new(
            "list",
            "List the single backups in a folder, and the times that its archive covers; needs no key"
        );
        Argument<string> folder = command.Argument<string>(
            "directory",
            "the folder of the backups, or s3://BUCKET/PREFIX"
        );
        BackupKeyOption key = new(
            command,
            "also show cluster, revision and keys of encrypted backups that were saved by hand"
        );
        return common.SetLocalAction(command, async (parsed, session) =>
        {
            IReadOnlyList<LoomBackupFile> files = await LocalFiles.RunAsync(() =>
                LoomBackup.ListAsync(
                    BackupPlace.OfMany(NotEmpty(parsed, folder)),
                    key.Load(parsed, session),
                    session.CancellationToken
                )
            );
            Write(session.Data, files);
            if (files.Count == 0)
            {
                session.Note("note: no backup was found there");
            }

            return ExitCode.Ok;
        });
    }

    private static Command Test(CommandLineOptions common)
    {
        Command command = new(
            "test",
            "Restore an archive or a backup as a test; exit code 1 if it fails or holds no key, 8 if it lacks values or earlier pieces"
        );
        Argument<string> path = command.Argument<string>(
            "path",
            "the folder of an archive, a backup file, either of them as s3://…, or - for standard input"
        );
        BackupKeyOption key = new(command);
        MomentOptions moment = new("--at", "--rev", "test the state of the archive at this {0}");
        Array.ForEach(moment.Both, command.Add);
        return common.SetLocalAction(command, async (parsed, session) =>
        {
            string name = NotEmpty(parsed, path);
            ArchiveTarget target = moment.ReadTarget(parsed);
            using BackupInput input = await BackupInput.OpenAsync(name, session);
            LoomBackupReport report = await LocalFiles.RunAsync(async () =>
            {
                LoomBackupReport tested = await BackupRehearsal.RunAsync(
                    input.Source,
                    target with
                    {
                        Progress = new RestoreProgress(session.Progress.Of("test")),
                    },
                    key.Load(parsed, session),
                    session.CancellationToken
                );
                return tested.KeyCount > 0 ? tested : throw NodeErrors.EmptyBackup(tested);
            });
            session.Progress.Clear();
            BackupText.Write(session.Data, report with { Path = name });
            session.Note("note: the test restore has passed, and nothing was written");
            int exitCode = BackupText.WarnOfLostValues(report, session);
            bool hasHole = input.Source.IsArchive && target.IsNewest && await WarnOfHoleAsync(input.Source, session);
            return hasHole ? ExitCode.Warning : exitCode;
        });
    }

    /// <summary>Warns of a hole before the newest base, which the test has not met. Returns whether there is one.</summary>
    private static async Task<bool> WarnOfHoleAsync(BackupSource archive, CommandSession session)
    {
        ArchiveListing listing = await LocalFiles.RunAsync(() =>
            ArchiveListing.ReadAsync(archive.Storage, session.CancellationToken)
        );
        bool hasHole = listing.Generations.Any(one =>
            one.Cluster == listing.Current!.Cluster && one.Bases is [var first, ..] && one.HoleAfter(first) is not null
        );
        if (hasHole)
        {
            session.Note($"warning: the archive has lost earlier pieces. {listing.DescribeReach()}");
        }

        return hasHole;
    }

    private static Command Key(CommandLineOptions common)
    {
        Command command = new("key", "Make a file with a key that encrypts backups");
        Argument<string> file = command.Argument<string>("file", "the key file");
        Option<bool> rotate = command.Flag(
            "--rotate",
            "add a new key to FILE; its older keys stay, and decrypt the older backups"
        );
        return common.SetLocalAction(command, async (parsed, session) =>
        {
            string path = NotEmpty(parsed, file);
            LoomBackupKeys keys = await LocalFiles.RunAsync(() =>
                parsed.GetValue(rotate) ? LoomBackupKeys.Rotate(path) : LoomBackupKeys.Create(path)
            );
            Write(session.Data, path, keys.Ids);
            session.Note($"note: keep a copy of {path} in a safe place; without it the backups cannot be restored");
            return ExitCode.Ok;
        });
    }

    private static string NotEmpty(ParseResult parsed, Argument<string> argument) =>
        parsed.GetValue(argument) is { Length: > 0 } path
            ? path
            : throw CommandException.Usage($"the {argument.Name} is empty", "write a path");

    private static void Write(DataWriter data, string path, IReadOnlyList<string> ids) =>
        data.Facts(
            new BackupKeyOutput(path, ids[^1], ids.SkipLast(1)),
            ("file", path),
            ("key id", ids[^1]),
            ("older keys", ids.Count > 1 ? string.Join(", ", ids.SkipLast(1)) : null)
        );

    private static void Write(DataWriter data, IReadOnlyList<LoomBackupFile> files) =>
        data.Records(
            files,
            Json,
            "backups",
            ["FROM", "TIME", "CLUSTER", "REVISION", "KEYS", "BYTES", "KEY IDS", "FILE"],
            Row,
            isWide: true,
            showsEmptyTable: true
        );

    private static string[] Row(LoomBackupFile file) =>
        [
            From(file) ?? "-",
            Time(file),
            file.ClusterId?.ToString("x", CultureInfo.InvariantCulture) ?? "-",
            file.Revision?.ToString() ?? "-",
            file.KeyCount?.ToString(CultureInfo.InvariantCulture) ?? "-",
            file.SizeBytes.ToString(CultureInfo.InvariantCulture),
            file.EncryptionKeyIds.Count == 0 ? "-" : string.Join(',', file.EncryptionKeyIds),
            file.Path,
        ];

    private static BackupFileOutput Json(LoomBackupFile file) =>
        new(
            file.Path,
            Time(file),
            file.SizeBytes,
            file.EncryptionKeyIds,
            From(file),
            file.ClusterId?.ToString("x", CultureInfo.InvariantCulture),
            file.Revision?.Number,
            file.KeyCount
        );

    private static string Time(LoomBackupFile file) =>
        file.RestorableFrom is null ? MomentOptions.Text(file.Time) : ArchiveErrors.Text(file.Time);

    private static string? From(LoomBackupFile file) =>
        file.RestorableFrom is { } from ? ArchiveErrors.Text(from) : null;
}
