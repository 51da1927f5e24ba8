using System.CommandLine;
using Loom.Server.Cli.Cluster;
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
            "the backup: of loom backup save, or of etcdctl snapshot save on a node of Loom; a file, s3://BUCKET/PREFIX/NAME, or - for standard input"
        );
        member.AddTo(command);
        BackupKeyOption key = new(command);
        Option<long> bump = command.Option<long>(
            "--bump-revision",
            "raise the revision by this much, and count all older ones as compacted; 0 keeps revision and history",
            usual: LoomBackup.DefaultRevisionBump
        );
        command.Add(compacted);
        Option<bool> dryRun = command.Flag(
            "--dry-run",
            "verify FILE and the options, say what would be done, and do nothing"
        );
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
            LoomRestoreOptions restore = new()
            {
                RevisionBump = parsed.GetValue(bump),
                DryRun = dry,
                Progress = session.Progress.Of("restore"),
            };
            LoomRestoreReport report = await LocalFiles.RunAsync(() =>
                LoomBackup.RestoreAsync(input.Storage, input.Name, options, restore, session.CancellationToken)
            );
            session.Progress.Clear();
            Write(session.Data, report with { Backup = report.Backup with { Path = path } }, dry);
            if (report.ReusesClusterToken && report.Configuration.Members.Any(one => one.PeerUrls.Count > 0))
            {
                session.Note(
                    "warning: the new cluster has the token of the old one. While old members run, an emptied member may join them, or refuse to join. Keep them stopped, or restore with a new --initial-cluster-token"
                );
            }

            await WarnOfLaterClusterAsync(session, input, report, options);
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
    }

    /// <summary>
    /// Warns if a backup beside this one shows that another cluster has already reached the restored revision. It is
    /// only a warning, because that cluster may be the one that the other members have just formed from this backup.
    /// </summary>
    private static async Task WarnOfLaterClusterAsync(
        CommandSession session,
        BackupInput input,
        LoomRestoreReport report,
        LoomOptions options
    )
    {
        try
        {
            BackupSource backup = new GuardedStorage(input.Storage).SourceOf(input.Name);
            List<LoomBackupFile> beside = await BackupListing.BesideAsync(backup, session.CancellationToken);
            if (
                report.Revision != report.Backup.Revision
                && EarlierBackups.From(
                    (report.Backup.ClusterId, report.Backup.Revision.Number),
                    report.Revision.Number,
                    beside,
                    options
                )
                    is { } later
            )
            {
                session.Note(
                    $"warning: the cluster {later.ClusterId:x} has reached revision {later.Revision}, so a new cluster would repeat revisions and fencing tokens. Empty the directory. Then restore {EarlierBackups.Argument(later)}, or this backup with --bump-revision {later.Revision?.Number + LoomBackup.DefaultRevisionBump}"
                );
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The caller may have the right to read this one file, but not its folder.
        }
    }

    private static string Next(LoomRestoreReport report) =>
        report.Configuration.Members.Count == 1
            ? "note: start it with: loom serve and the same options"
            : "note: restore the other members from the same file with the same options, then start all with: loom serve and the same options";

    public static void Write(DataWriter data, LoomRestoreReport report, bool dry) =>
        data.Facts(
            new RestoreOutput(report, dry),
            ("backup", $"{report.Backup.Path}, revision {report.Backup.Revision}, hash {report.Backup.Hash}"),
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
