using System.CommandLine;
using Loom.Server.Cli.Cluster;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;
using Loom.Store;

namespace Loom.Server.Cli.Backups;

/// <summary><c>loom backup restore FILE</c>: the data directory of a member of a new cluster.</summary>
internal static class RestoreCommand
{
    public static Command Create(CommandLineOptions common)
    {
        Argument<string> file = new("file")
        {
            Description =
                "the backup: of loom backup save, or of etcdctl snapshot save on a node of Loom; a file, s3://BUCKET/PREFIX/NAME, or - for standard input",
        };
        MemberOptions member = new();
        Option<long> bump = new("--bump-revision")
        {
            DefaultValueFactory = _ => LoomBackup.DefaultRevisionBump,
            Description =
                "raise the revision by this much, and count all older ones as compacted; 0 keeps revision and history",
        };
        Option<bool> compacted = new("--mark-compacted")
        {
            Description = "etcd's: implied by a raised revision",
            Hidden = true,
        };
        Option<bool> dryRun = new("--dry-run")
        {
            Description = "verify FILE and the options, say what would be done, and do nothing",
        };
        Command command = new(
            "restore",
            "Make the data directory of a member of a new cluster from a backup; restore every member from the same FILE, then serve each with the same options"
        );
        command.Arguments.Add(file);
        member.AddTo(command);
        BackupKeyOption key = new(command);
        command.AddOptions(bump, compacted, dryRun);
        return common.SetLocalAction(command, async (parsed, session) =>
        {
            LoomOptions options = member.Read(parsed);
            options.BackupKeyFile = key.Path(parsed, session) ?? "";
            if (parsed.GetValue(compacted) && parsed.GetValue(bump) == 0)
            {
                throw CommandException.Usage(
                    "--mark-compacted goes with a raised revision, and --bump-revision is 0",
                    "leave one of the two out"
                );
            }

            string path = parsed.GetValue(file)!;
            using BackupInput input = await BackupInput.OpenAsync(path, session);
            bool dry = parsed.GetValue(dryRun);
            LoomRestoreReport report = await LocalFiles.RunAsync(() =>
                LoomBackup.Restore(
                    input.Storage,
                    input.Name,
                    options,
                    parsed.GetValue(bump),
                    dry,
                    session.Progress.Of("restore"),
                    session.CancellationToken
                )
            );
            session.Progress.Clear();
            Write(session.Data, report with { Backup = report.Backup with { Path = path } }, dry);
            if (report.HasOldToken && report.Members.Members.Any(one => one.PeerUrls.Count > 0))
            {
                session.Note(
                    "warning: the new cluster has the token of the old one. While old members run, an emptied member may join them, or refuse to join. Keep them stopped, or restore with a new --initial-cluster-token"
                );
            }

            NoteSettings(session, report);
            session.Note(dry ? "note: dry run, nothing was written" : Next(report));
            return ExitCode.Ok;
        });
    }

    public static void NoteSettings(CommandSession session, LoomRestoreReport report)
    {
        if (report.OldSettings.Count > 0)
        {
            string old = string.Join(", ", report.OldSettings.Select(one => $"{one.Name} '{one.Value}'"));
            session.Note(
                $"note: the old cluster had these settings: {old}. The new one takes its settings from the flags of its first start. To change one later, run: loom config set NAME VALUE"
            );
        }
    }

    private static string Next(LoomRestoreReport report) =>
        report.Members.Members.Count == 1
            ? "note: start it with: loom serve and the same options"
            : "note: restore the other members from the same file with the same options, then start all with: loom serve and the same options";

    public static void Write(DataWriter data, LoomRestoreReport report, bool dry)
    {
        if (data.IsJson)
        {
            data.Json(RestoreOutput.Of(report, dry));
            return;
        }

        data.Fact("backup", $"{report.Backup.Path}, revision {report.Backup.Revision}, hash {report.Backup.Hash}");
        data.Fact("directory", report.DataDirectory);
        data.Fact(
            "member",
            $"{report.Name} of {string.Join(", ", report.Members.Members.Select(m => m.Name).Order(StringComparer.Ordinal))}"
        );
        data.Fact(
            "revision",
            $"{report.Revision}, {BackupText.Compaction(report.CompactRevision.Number)}, epoch {report.Epoch}"
        );
        data.Fact("keys", $"{report.Backup.Keys}, {report.Records} records");
    }
}
