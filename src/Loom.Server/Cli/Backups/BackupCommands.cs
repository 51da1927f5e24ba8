using System.CommandLine;
using System.Globalization;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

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
        Command command = new("list", "List the backups in a folder, oldest first; needs no key");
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
            "Restore a backup in memory as a test; exit code 1 if it fails or holds no key, 8 if it lacks values"
        );
        Argument<string> path = command.Argument<string>(
            "path",
            "a backup, a folder for its newest backup, either of them as s3://…, or - for standard input"
        );
        BackupKeyOption key = new(command);
        return common.SetLocalAction(command, async (parsed, session) =>
        {
            (string name, string? doubt) = await LocalFiles.RunAsync(() =>
                BackupPlace.NewestAsync(NotEmpty(parsed, path), key.Load(parsed, session), session.CancellationToken)
            );
            using BackupInput input = await BackupInput.OpenAsync(name, session);
            LoomBackupReport report = await LocalFiles.RunAsync(() =>
                LoomBackup.TestRestoreAsync(
                    input.Storage,
                    input.Name,
                    key.Load(parsed, session),
                    session.CancellationToken
                )
            );
            BackupText.Write(session.Data, report with { Path = name });
            session.Note("note: the test restore has passed, and nothing was written");
            if (doubt is not null)
            {
                session.Note($"warning: {doubt}");
            }

            return BackupText.WarnOfLostValues(report, session);
        });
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
            ["TIME", "CLUSTER", "MEMBER", "REVISION", "KEYS", "BYTES", "KEY ID", "FILE"],
            Row,
            isWide: true,
            showsEmptyTable: true
        );

    private static string[] Row(LoomBackupFile file) =>
        [
            Time(file),
            file.ClusterId?.ToString("x", CultureInfo.InvariantCulture) ?? "-",
            file.MemberName ?? "-",
            file.Revision?.ToString() ?? "-",
            file.KeyCount?.ToString(CultureInfo.InvariantCulture) ?? "-",
            file.SizeBytes.ToString(CultureInfo.InvariantCulture),
            file.EncryptionKeyId ?? "-",
            file.Path,
        ];

    private static BackupFileOutput Json(LoomBackupFile file) =>
        new(
            file.Path,
            Time(file),
            file.SizeBytes,
            file.EncryptionKeyId,
            file.MemberName,
            file.ClusterId?.ToString("x", CultureInfo.InvariantCulture),
            file.Revision?.Number,
            file.KeyCount
        );

    private static string Time(LoomBackupFile file) =>
        file.Time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}
