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
    // This is far below where sums of revisions would overflow.
    private const long MaxRevision = 1L << 62;

    /// <summary>
    /// Creates the data directory of one member of a new cluster from a backup file or an archive. The new cluster
    /// is a copy, unless <see cref="LoomRestoreOptions.ReplacesCluster"/> names the cluster that it replaces.
    /// Open the member afterwards with the same <paramref name="member"/> options.
    /// </summary>
    /// <remarks>
    /// Restore every member from the same file, with the same revision bump, <see cref="LoomOptions.InitialCluster"/>
    /// and cluster token. The new cluster's epoch is higher than the backup's. Sessions and alarms of the old
    /// cluster are dropped, and leases continue with the time that they had left. The cluster's settings are those of
    /// the backup, unless the options of all voters agree on another value than the default.
    /// </remarks>
    /// <param name="path">The path of the backup file, or the folder of an archive.</param>
    /// <param name="member">
    /// The options with which the member will be opened. Its <see cref="LoomOptions.DataDirectory"/> must be missing or
    /// empty, or hold only what an unfinished restore or a member that never joined a cluster has left. Set
    /// <see cref="LoomOptions.BackupKeyFile"/> if, and only if, the backup is encrypted. </param>
    /// <param name="options">The time, the cluster to replace, and a dry run. Null uses the defaults.</param>
    /// <param name="cancellationToken">Cancels the restore, and removes what was written.</param>
    /// <returns>What was restored, and the revision at which the new cluster starts.</returns>
    /// <exception cref="LoomException">
    /// <see cref="LoomErrorCode.TargetExists"/> if the data directory is in use. <see cref="LoomErrorCode.Corruption"/>
    /// if the backup is damaged. <see cref="LoomErrorCode.CannotOpen"/> if the member's options contradict each other,
    /// the key file does not fit, an erase came after that state, or a newer version of Loom made the backup.
    /// </exception>
    /// <exception cref="IOException">
    /// The backup cannot be read, or the directory cannot be written. What was written is removed; if that fails too,
    /// the directory is refused when it is opened.
    /// </exception>
    /// <example>
    /// <code>
    /// // using Loom.Administration;
    /// LoomOptions member = new() { DataDirectory = "restored" };
    /// await LoomBackup.RestoreAsync("monday.backup", member);
    /// await using LoomStore store = await LoomStore.OpenAsync(member);
    /// </code>
    /// </example>
    public static Task<LoomRestoreReport> RestoreAsync(
        string path,
        LoomOptions member,
        LoomRestoreOptions? options = null,
        CancellationToken cancellationToken = default
    ) => RestoreAsync(BackupFolder.Anywhere, path, member, options, cancellationToken);

    /// <summary>
    /// Creates the data directory of one member of a new cluster from a backup in a storage. It downloads the backup
    /// twice, first to verify it, and keeps no copy. Open the member afterwards with the same <paramref name="member"/>
    /// options.
    /// </summary>
    /// <remarks>
    /// The rules of <see cref="RestoreAsync(string, LoomOptions, LoomRestoreOptions, CancellationToken)"/> apply.
    /// </remarks>
    /// <param name="storage">The storage that has the backup.</param>
    /// <param name="name">The backup's name in the storage (<see cref="LoomBackupFile.Name"/>), or an empty text for
    /// the archive there.</param>
    /// <param name="member">
    /// The options with which the member will be opened. Its <see cref="LoomOptions.DataDirectory"/> must be missing or
    /// empty, or hold only what an unfinished restore or a member that never joined a cluster has left. Set
    /// <see cref="LoomOptions.BackupKeyFile"/> if, and only if, the backup is encrypted. </param>
    /// <param name="options">The time, the cluster to replace, and a dry run. Null uses the defaults.</param>
    /// <param name="cancellationToken">Cancels the restore, and removes what was written.</param>
    /// <returns>What was restored, and the revision at which the new cluster starts.</returns>
    /// <exception cref="LoomException">
    /// <see cref="LoomErrorCode.TargetExists"/> if the data directory is in use. <see cref="LoomErrorCode.Corruption"/>
    /// if the backup is damaged. <see cref="LoomErrorCode.CannotOpen"/> if the member's options contradict each other,
    /// the key file does not fit, an erase came after that state, or a newer version of Loom made the backup.
    /// </exception>
    /// <exception cref="IOException">
    /// The backup cannot be read, or the directory cannot be written. What was written is removed; if that fails too,
    /// the directory is refused when it is opened.
    /// </exception>
    public static Task<LoomRestoreReport> RestoreAsync(
        LoomBackupStorage storage,
        string name,
        LoomOptions member,
        LoomRestoreOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(member);
        BackupSource source = LocateState(storage, name);
        LoomOptions copy = member.Copy();

        // The first steps look at the local disk, which must not happen on the caller's thread.
        return Task.Run(
            () => RunRestoreAsync(source, copy, options ?? new LoomRestoreOptions(), cancellationToken),
            cancellationToken
        );
    }

    private static async Task<LoomRestoreReport> RunRestoreAsync(
        BackupSource source,
        LoomOptions copy,
        LoomRestoreOptions options,
        CancellationToken cancellationToken
    )
    {
        try
        {
            Configuration list = RaftRestoration.Check(copy.ToRaft());
            if (!RaftRestoration.IsFree(copy.DataDirectory) && !RaftRestoration.IsUnfinished(copy.DataDirectory))
            {
                throw NodeErrors.TargetExists(copy.DataDirectory);
            }

            RestoreProgress progress = options.Steps ?? new RestoreProgress(options.Progress);
            ArchiveTarget target = TargetOf(copy, options) with { Progress = progress };
            ulong[] named = options.ReplacesCluster is { } only ? [only] : BackupSettings.Replaced(copy);
            ulong? replaces = named is [var owner, ..] ? owner : null;
            ulong[] givenUp = [.. named.Skip(1)];
            bool withErased = options.WithErased || copy.RestoreWithErased;
            await RequireAllowedAsync(source, target, replaces, copy, options, cancellationToken).ConfigureAwait(false);

            using BackupState state = await BackupState
                .OpenAsync(source, target, BackupSettings.Keys(copy), cancellationToken)
                .ConfigureAwait(false);
            InspectedBackup backup = state.Backup;
            if (!withErased && !(source.IsArchive && target.IsNewest))
            {
                await RequireNoLaterEraseAsync(source, backup, copy, progress, cancellationToken).ConfigureAwait(false);
            }

            // Clients have seen the revisions after the restored time too, so the bump counts from the highest one.
            ReplacedCluster? replaced = replaces is { } id
                ? await ReplacedCluster.FindAsync(source, backup, id, copy, cancellationToken).ConfigureAwait(false)
                : null;
            replaced = replaced?.Including(givenUp, copy.ClusterToken);
            long bump = options.RevisionBump + Math.Max(0, (replaced?.Revision ?? 0) - backup.Report.Revision.Number);
            StateHeader header = Raise(backup, bump, replaced?.Epoch ?? 0);
            string[] settings = SharedSetting.Kept(backup.Report.Configuration, list, copy);
            list = RaftRestoration.Check(copy.ToRaft(), settings);
            if (!options.DryRun)
            {
                RaftRestoration.RemoveUnused(copy.DataDirectory, []);

                using RaftRestoration restoration = RaftRestoration.Begin(
                    copy.ToRaft(),
                    backup.Description,
                    Convert.FromHexString(backup.Report.Hash),
                    variant: givenUp.Aggregate(bump, (all, id) => all ^ unchecked((long)id)),
                    settings,
                    isCopy: replaces is null,
                    replaced?.Lineage
                );
                WriteNotes(source, target.IsNewest ? givenUp : named, copy, options);
                progress.Begin("writing the data directory", backup.Report.SizeBytes, until: 1);
                await MakeAsync(restoration, state, copy, header, progress.Advance, cancellationToken)
                    .ConfigureAwait(false);
            }

            progress.Complete();
            return new LoomRestoreReport
            {
                Backup = backup.Report,
                ReplacedCluster = replaces,
                LeavesOutWrites = bump > options.RevisionBump,
                MayHaveErasedValues = withErased,
                DataDirectory = copy.DataDirectory,
                MemberName = copy.Name,
                Configuration = list,
                Revision = new Revision(header.State.Revision),
                CompactRevision = new Revision(header.State.CompactRevision),
                Epoch = header.State.Epoch,
                RecordCount = header.Content.Records,
                ReusesClusterToken = backup.Description.HasToken(copy.ClusterToken),
                Settings =
                [
                    .. SharedSetting.All.Select(one => one.Describe(list, copy)).Where(one => one.IsClusterWide),
                ],
            };
        }
        catch (RaftException exception)
        {
            throw NodeErrors.Translate(exception, isWrite: false, cancellationToken);
        }
    }

    /// <summary>
    /// Returns the header of the state with which a cluster that is restored from <paramref name="backup"/> starts: no
    /// alarms, a later epoch, and the revision raised by <paramref name="bump"/>.
    /// </summary>
    /// <remarks>
    /// Fencing tokens compare the epoch first, and the epoch of a lost cluster may be unknown. So the epoch is at least
    /// the number of default bumps in the new revision. What keeps revisions from going back then does so for epochs.
    /// </remarks>
    private static StateHeader Raise(InspectedBackup backup, long bump, long replacedEpoch)
    {
        MachineState state = backup.Header.State;
        if (bump < 0 || bump > MaxRevision - state.Revision)
        {
            throw NodeErrors.BadBump(bump, state.Revision);
        }

        long next = Math.Max(state.Epoch, replacedEpoch) + 1;
        state = state with
        {
            Alarms = AlarmTable.AfterRestore,
            Epoch = Math.Max(next, (state.Revision + bump) / DefaultRevisionBump),
        };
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

    private static ArchiveTarget TargetOf(LoomOptions member, LoomRestoreOptions options)
    {
        if (BackupSettings.RestoreErrors(member).FirstOrDefault() is { } error)
        {
            throw ArchiveErrors.Refused(error);
        }

        ArchiveTarget target = new()
        {
            Time = options.Time ?? BackupSettings.Time(member.RestoreAt),
            Revision = options.Revision?.Number,
        };
        if (target is { Time: not null, Revision: not null })
        {
            throw ArchiveErrors.Refused("A restore takes a time or a revision. Leave one out.");
        }

        return options.DryRun
            ? target
            : target with
            {
                ScratchDirectory = ScratchFile.DirectoryNear(member.DataDirectory),
            };
    }

    private static async Task RequireAllowedAsync(
        BackupSource source,
        ArchiveTarget target,
        ulong? replaces,
        LoomOptions member,
        LoomRestoreOptions options,
        CancellationToken token
    )
    {
        if (replaces is { } id)
        {
            if (options.RevisionBump <= 0)
            {
                throw ArchiveErrors.Refused(
                    "A cluster that replaces another must raise the revision, or its clients would see revisions twice. Leave --bump-revision out."
                );
            }

            if (
                !options.IsObstacleChecked
                && await ReplacedCluster.ObstacleAsync(source, id, member, token).ConfigureAwait(false) is { } obstacle
            )
            {
                throw ArchiveErrors.Refused($"Nothing is restored: {obstacle}.");
            }
        }
        else if (source.IsArchive && target.IsNewest && member.InitialCluster.Count > 1)
        {
            // The archive may grow meanwhile, and each member would then restore another state.
            ArchiveListing listing = await ArchiveListing.ReadAsync(source.Storage, token).ConfigureAwait(false);
            ArchiveFile start = target.FindBase(listing, source.Path);
            ArchiveFile end = listing.Current!.End.Date > start.Date ? listing.Current.End : start;
            throw ArchiveErrors.Refused(
                $"Say what this restore is for, in the same way on each member. If the cluster {end.Cluster:x} is lost, name it (LoomOptions.ReplacesCluster) with --replaces {end.Cluster:x}. For a copy, name one time (LoomOptions.RestoreAt), such as --restore-at {ArchiveErrors.Text(end.Time)} (loom backup restore: --at)."
            );
        }
    }

    private static async Task RequireNoLaterEraseAsync(
        BackupSource source,
        InspectedBackup backup,
        LoomOptions member,
        RestoreProgress progress,
        CancellationToken token
    )
    {
        if (await ReplacedCluster.FindArchiveAsync(source, member, token).ConfigureAwait(false) is var (storage, _))
        {
            progress.Begin("looking for a later erase", 0, until: source.IsArchive ? 0.8 : 0.5);
            await new LaterErase(storage, BackupSettings.Keys(member), backup)
                .RequireNoneAsync(token)
                .ConfigureAwait(false);
        }
    }

    /// <summary>Notes in the new directory where else its values are, and whose later writes were left out on purpose.</summary>
    private static void WriteNotes(BackupSource source, ulong[] givenUp, LoomOptions member, LoomRestoreOptions options)
    {
        BackupNotes notes = new(member.DataDirectory);
        notes.WriteCopies(source.Storage.IsFolder ? [source.Path, .. options.OtherCopies] : options.OtherCopies);
        notes.WriteGivenUp(givenUp);
    }

    private static async Task MakeAsync(
        RaftRestoration restoration,
        BackupState state,
        LoomOptions options,
        StateHeader header,
        Action<long> read,
        CancellationToken cancellationToken
    )
    {
        using (
            LoomStateMachine machine = new(
                new KeyIndex(),
                LoomStoreFactory.Records(options, sources: static () => null)
            )
        )
        {
            // Open an empty store, and install the backup beside it as a snapshot. It takes effect once there is a log
            // that starts after it, which the cluster creates when it forms (rule S3).
            _ = machine.Open(new StateOrigin(0, restoration.Member, 0, 0));
            using StateInstallation installation = (StateInstallation)
                machine.BeginInstall(restoration.At, header.Encode());
            if (header.State.Revision != state.Backup.Header.State.Revision)
            {
                installation.DropHistory();
            }

            await state.InstallAsync(installation, read, cancellationToken).ConfigureAwait(false);
        }

        restoration.Complete();
    }
}
