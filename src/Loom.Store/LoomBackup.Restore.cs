using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Backups;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Snapshots;
using Loom.Store.State;

namespace Loom.Administration;

/// <content>Backups into data directories.</content>
public static partial class LoomBackup
{
    // Far below where sums of revisions would overflow.
    private const long MaxRevision = 1L << 62;

    /// <summary>
    /// Makes of a backup the data directory of a member of a new cluster. Every member is restored from the same file,
    /// with the same bump and the same <see cref="LoomOptions.InitialCluster"/> and token; then they are opened with
    /// the same options, and form the cluster. Its epoch is one higher than the backup's; sessions and alarms of the
    /// old cluster are dropped, and leases go on with the time that they had left. The settings of the cluster are the
    /// backup's, unless the options of all voters give another value than the default.
    /// </summary>
    /// <param name="path">The backup; it is verified whole first. If it is encrypted, then
    /// <see cref="LoomOptions.BackupKeyFile"/> must name its key file. With a key file it must be encrypted.</param>
    /// <param name="options">As the member will be opened with. <see cref="LoomOptions.DataDirectory"/> must not hold
    /// anything, except what an unfinished restore has left, or a member that never got into a cluster.</param>
    /// <param name="revisionBump">
    /// By how much the revision is raised; the history before it counts as compacted. Clients of the old cluster may
    /// have seen revisions above the backup's: they must not meet the same numbers with other content.
    /// Zero keeps revision and history. Use it only if no client has seen such a revision. It makes a copy: no observer
    /// or client of the old cluster follows it.
    /// </param>
    /// <param name="dryRun">Only verifies, and says what it would do.</param>
    /// <param name="cancellationToken">Ends it; what was made is removed.</param>
    /// <exception cref="LoomException">TargetExists: the directory holds something. CannotOpen: the options contradict
    /// themselves, the key file does not fit, or a newer version made the backup. Corruption: it is damaged.</exception>
    /// <exception cref="IOException">The backup cannot be read, or the directory cannot be written. What was made is
    /// removed; what of it cannot be is refused at an open.</exception>
    public static LoomRestoreReport Restore(
        string path,
        LoomOptions options,
        long revisionBump = DefaultRevisionBump,
        bool dryRun = false,
        CancellationToken cancellationToken = default
    ) => Restore(path, options, revisionBump, dryRun, null, cancellationToken);

    /// <summary>As the other overload, and reports how far it has come.</summary>
    /// <param name="path">The backup.</param>
    /// <param name="options">As the member will be opened with.</param>
    /// <param name="revisionBump">By how much the revision is raised.</param>
    /// <param name="dryRun">Only verifies, and says what it would do.</param>
    /// <param name="progress">Hears the share of the work that is done, from 0 to 1, on the calling thread. The first
    /// half verifies the backup, and the second half writes the directory. Null: no reports.</param>
    /// <param name="cancellationToken">Ends it; what was made is removed.</param>
    /// <exception cref="LoomException">As the other overload.</exception>
    /// <exception cref="IOException">As the other overload.</exception>
    public static LoomRestoreReport Restore(
        string path,
        LoomOptions options,
        long revisionBump,
        bool dryRun,
        IProgress<double>? progress,
        CancellationToken cancellationToken
    ) => Restore(BackupFolder.Anywhere, path, options, revisionBump, dryRun, progress, cancellationToken);

    /// <summary>Restores a backup that lies in a storage, under this name. It reads the backup twice, and keeps no copy of it.</summary>
    /// <exception cref="LoomException">As the overload with a path.</exception>
    /// <exception cref="IOException">As the overload with a path.</exception>
    public static LoomRestoreReport Restore(
        LoomBackupStorage storage,
        string name,
        LoomOptions options,
        long revisionBump = DefaultRevisionBump,
        bool dryRun = false,
        IProgress<double>? progress = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(storage);
        ArgumentNullException.ThrowIfNull(options);
        BackupSource source = storage.SourceOf(name, cancellationToken);
        LoomOptions copy = options.Copy();
        try
        {
            Configuration list = RaftRestoration.Check(copy.ToRaft());
            if (!RaftRestoration.IsFree(copy.DataDirectory) && !RaftRestoration.IsUnfinished(copy.DataDirectory))
            {
                throw NodeErrors.TargetExists(copy.DataDirectory);
            }

            double work = Math.Max(1, source.Length()) * (dryRun ? 1.0 : 2.0);
            void Report(long bytes) => progress?.Report(Math.Min(1, bytes / work));
            LoomBackupKeys? keys = BackupSettings.Keys(copy);
            InspectedBackup backup = BackupFile.Inspect(source, keys, Report, cancellationToken);
            StateHeader header = Raise(backup, revisionBump);
            string[] settings = SharedSetting.Kept(backup.Report.Configuration, list, copy);
            list = RaftRestoration.Check(copy.ToRaft(), settings);
            if (!dryRun)
            {
                RaftRestoration.RemoveUnused(copy.DataDirectory, []);
                Make(
                    source,
                    keys,
                    copy,
                    backup,
                    header,
                    revisionBump,
                    settings,
                    bytes => Report(backup.Report.SizeBytes + bytes),
                    cancellationToken
                );
            }

            return new LoomRestoreReport
            {
                Backup = backup.Report,
                DataDirectory = copy.DataDirectory,
                MemberName = copy.Name,
                Members = list,
                Revision = new Revision(header.State.Revision),
                CompactRevision = new Revision(header.State.CompactRevision),
                Epoch = header.State.Epoch,
                RecordCount = header.Content.Records,
                ReusesClusterToken = backup.Description.HasToken(copy.ClusterToken),
                Settings = [.. SharedSetting.All.Select(one => one.Describe(list, copy)).Where(one => one.IsShared)],
            };
        }
        catch (RaftException exception)
        {
            throw NodeErrors.Translate(exception, isWrite: false, cancellationToken);
        }
    }

    /// <summary>The state as the new cluster begins with it.</summary>
    private static StateHeader Raise(InspectedBackup backup, long bump)
    {
        MachineState state = backup.Header.State with
        {
            Alarms = AlarmTable.Empty,
            Epoch = backup.Header.State.Epoch + 1,
        };
        if (bump < 0 || bump > MaxRevision - state.Revision)
        {
            throw NodeErrors.BadBump(bump, state.Revision);
        }

        return bump == 0
            ? backup.Header with
            {
                State = state,
            }
            : backup.Header with
            {
                State = state with { Revision = state.Revision + bump, CompactRevision = state.Revision + bump },
                Content = backup.Newest,
            };
    }

    private static void Make(
        BackupSource source,
        LoomBackupKeys? keys,
        LoomOptions options,
        InspectedBackup backup,
        StateHeader header,
        long bump,
        string[] settings,
        Action<long> read,
        CancellationToken cancellationToken
    )
    {
        using RaftRestoration restoration = RaftRestoration.Begin(
            options.ToRaft(),
            backup.Description,
            backup.Digest,
            bump,
            settings,
            isCopy: bump == 0
        );
        using (
            LoomStateMachine machine = new(
                new KeyIndex(),
                LoomStoreFactory.Records(options, sources: static () => null)
            )
        )
        {
            // An empty store beside which the state is installed: it comes into force when the log that begins behind
            // it is there, which the cluster makes when it forms (S3).
            _ = machine.Open(new StateOrigin(0, restoration.Member, 0, 0));
            using StateInstallation installation = (StateInstallation)
                machine.BeginInstall(restoration.At, header.Encode());
            if (bump != 0)
            {
                installation.DropHistory();
            }

            BackupFile.Install(source, keys, backup, installation, read, cancellationToken);
        }

        restoration.Complete();
    }
}
