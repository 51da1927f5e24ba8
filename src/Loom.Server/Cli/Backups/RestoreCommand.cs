using System.CommandLine;
using Loom.Server.Cli.Cluster;
using Loom.Server.Cli.Data;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;
using Loom.Store.Backups;

namespace Loom.Server.Cli.Backups;

/// <summary>
/// Defines <c>loom backup restore FILE</c>, which creates the data directory for a member of a new cluster.
/// </summary>
internal static class RestoreCommand
{
    public static Command Create(CommandLineOptions common)
    {
        MemberOptions member = new();
        Option<bool> compacted = new("--mark-compacted")
        {
            Description = "etcd's: implied by a raised revision",
            Hidden = true,
        };
        Command command = new(
            "restore",
            "Make the data directory of a member of a new cluster from a backup; restore every member from the same FILE, then serve each with the same options"
        );
        Argument<string> file = command.Argument<string>(
            "file",
            "the folder of an archive, or a file of loom backup save or of etcdctl snapshot save on a node of Loom; either of them as s3://…, or - for standard input"
        );
        member.AddTo(command);
        BackupKeyOption key = new(command);
        Option<long> bump = command.Option<long>(
            "--bump-revision",
            "raise the revision by this much, and count all older ones as compacted; 0 keeps revision and history",
            usual: LoomBackup.DefaultRevisionBump
        );
        command.Add(compacted);
        MomentOptions moment = new("--at", "--rev", "restore the state of the archive at this {0}");
        Array.ForEach(moment.Both, command.Add);
        Option<string?> replaces = new("--replaces")
        {
            HelpName = "cluster",
            Description =
                "the id of the lost cluster whose observers, clients and archive the new one takes over; without it, the new one is a copy",
        };
        command.Add(replaces);
        Option<bool> withErased = command.Flag(
            "--with-erased",
            "restore a state that is older than the last loom erase"
        );
        Option<bool> dryRun = command.Flag(
            "--dry-run",
            "verify FILE and the options, say what would be done, and do nothing"
        );
        return common.SetLocalAction(command, async (parsed, session) =>
        {
            LoomOptions options = member.Read(parsed);
            options.BackupKeyFile = key.Path(parsed, session) ?? "";
            options.ReplacesCluster = parsed.GetValue(replaces) ?? "";
            ArchiveTarget target = moment.ReadTarget(parsed);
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
            LoomRestoreOptions restore = new()
            {
                RevisionBump = parsed.GetValue(bump),
                DryRun = dry,
                WithErased = parsed.GetValue(withErased),
                Time = target.Time,
                Revision = target.Revision is { } revision ? new Revision(revision) : null,
                Progress = session.Progress.Of("restore"),
            };
            LoomRestoreReport report = await LocalFiles.RunAsync(() =>
                LoomBackup.RestoreAsync(input.Storage, input.Name, options, restore, session.CancellationToken)
            );
            session.Progress.Clear();
            Write(session.Data, report with { Backup = report.Backup with { Path = path } }, dry);
            if (
                report.ReusesClusterToken
                && report.ReplacedCluster is not null
                && report.Configuration.Members.Any(one => one.PeerUrls.Count > 0)
            )
            {
                session.Note(
                    "warning: the new cluster has the token of the old one. While old members run, an emptied member may join them, or refuse to join. Keep them stopped, or restore with a new --initial-cluster-token"
                );
            }

            Warn(session, report);
            session.Note(dry ? "note: dry run, nothing was written" : Next(report));
            return ExitCode.Ok;
        });
    }

    public static void Warn(CommandSession session, LoomRestoreReport report)
    {
        foreach (string warning in report.Warnings())
        {
            session.Note($"warning: {warning}");
        }

        session.Note("note: its queues, schedules and subscriptions are paused until you run: loom resume");
    }

    private static string Next(LoomRestoreReport report) =>
        report.Configuration.Members.Count == 1
            ? "note: start it with: loom serve and the same options. For an application, make this directory its DataDirectory"
            : "note: restore the other members from the same file with the same options, then start all with: loom serve and the same options. For an application, make each directory its DataDirectory";

    public static void Write(DataWriter data, LoomRestoreReport report, bool dry) =>
        data.Facts(
            new RestoreOutput(report, dry),
            ("backup", $"{report.Backup.Path}, revision {report.Backup.Revision}, hash {report.Backup.Hash}"),
            ("until", BackupText.Until(report.Backup)),
            ("replaces", report.ReplacedCluster is { } id ? $"cluster {id:x}" : null),
            ("directory", report.DataDirectory),
            (
                "member",
                $"{report.MemberName} of {string.Join(", ", report.Configuration.Members.Select(m => m.Name).Order(StringComparer.Ordinal))}"
            ),
            (
                "revision",
                $"{report.Revision}, {BackupText.Compaction(report.CompactRevision.Number)}, epoch {report.Epoch}"
            ),
            ("keys", $"{report.Backup.KeyCount}, {report.RecordCount} records"),
            ("settings", report.SettingsText)
        );
}
