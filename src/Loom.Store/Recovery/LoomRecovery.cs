using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Backups;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Storage;

namespace Loom.Administration;

/// <summary>
/// Starts a new cluster from the data directories that a lost cluster has left, when they no longer make a quorum. It
/// only reads those directories.
/// </summary>
internal static class LoomRecovery
{
    /// <summary>
    /// Reads the data directory of a stopped member, and applies its log in memory up to the last entry. Damage is
    /// reported in <see cref="LoomSurvivor.Problem"/>, and not thrown.
    /// </summary>
    /// <param name="path">The path of the data directory.</param>
    /// <param name="beside">The directories of other members, which supply the entries and records that are damaged in
    /// this one.</param>
    /// <param name="cancellationToken">Cancels the work.</param>
    /// <exception cref="LoomException">CannotOpen: a member is running in the directory, or it is no data
    /// directory.</exception>
    public static LoomSurvivor Examine(
        string path,
        IEnumerable<string>? beside = null,
        CancellationToken cancellationToken = default
    )
    {
        try
        {
            using RaftDirectory directory = RaftDirectory.OpenForReading(path);
            RaftDirectoryReport raft = directory.Examine(new StoredStore(directory.Path));
            LoomSurvivor found = new()
            {
                Path = Path.GetFullPath(directory.Path),
                Machine = Environment.MachineName,
                Name = raft.Name ?? raft.MemberId.ToString(),
                Member = raft.MemberId,
                ClusterId = raft.ClusterId,
                Token = raft.Token,
                Starts = raft.Starts,
                Beside = [.. beside ?? []],
                Archive = new BackupNotes(directory.Path).ReadArchive(),
                Written = LastWrite(directory.Path),
                Problem =
                    raft.Faults.Count == 0
                        ? null
                        : string.Join(" ", raft.Faults.Select(exception => exception.Message)),
            };
            try
            {
                return ReadState(directory, found, cancellationToken);
            }
            catch (Exception e) when (e is RaftException or LoomException or IOException)
            {
                return found with { Problem = found.Problem ?? e.Message };
            }
        }
        catch (RaftException exception)
        {
            throw NodeErrors.Translate(exception, isWrite: false, cancellationToken);
        }
    }

    /// <summary>
    /// Recovers a lost cluster from the data directory or the archive that <paramref name="plan"/> has chosen. It writes
    /// the state at the end of that log to a backup, and restores the backup into a new data directory
    /// (<see cref="LoomBackup.RestoreAsync(string, LoomOptions, LoomRestoreOptions, CancellationToken)"/>).
    /// </summary>
    /// <remarks>
    /// If the process is killed at any moment, call this method again. It then reuses a complete backup, and creates
    /// the new directory again.
    /// </remarks>
    /// <param name="plan">The plan made from all surviving directories. What it has chosen must be on this machine, and
    /// unchanged since it was examined. That is not changed, and its damaged parts are left out.</param>
    /// <param name="backup">The path of the backup file, from which further members of the new cluster are restored. An
    /// existing file must hold the same state. It is encrypted if <paramref name="options"/> has a
    /// <see cref="LoomOptions.BackupKeyFile"/>.</param>
    /// <param name="options">The options with which the new member will be opened.
    /// <see cref="LoomOptions.DataDirectory"/> must hold nothing but what an interrupted call has left.</param>
    /// <param name="revisionBump">By how much the revision is raised
    /// (<see cref="LoomRestoreOptions.RevisionBump"/>).</param>
    /// <param name="replayed">Gets the progress of the replay of an archive.</param>
    /// <param name="cancellationToken">Cancels the recovery.</param>
    /// <exception cref="LoomException">TargetExists: the new directory or the backup file holds something else.
    /// CannotOpen: the plan has an obstacle (<see cref="LoomRecoveryPlan.Obstacle"/>), or the best directory has
    /// changed, or a member is running in it.</exception>
    /// <exception cref="IOException">A file cannot be written.</exception>
    public static async Task<LoomRestoreReport> RecoverAsync(
        LoomRecoveryPlan plan,
        string backup,
        LoomOptions options,
        long revisionBump = LoomBackup.DefaultRevisionBump,
        IProgress<double>? replayed = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(plan);
        ArgumentNullException.ThrowIfNull(options);
        LoomSurvivor best = RequireNoObstacle(plan);
        string[] local =
        [
            .. plan.Survivors.Where(one => one.Machine == Environment.MachineName).Select(one => one.Path),
        ];
        foreach (string directory in local.Union([best.Path]))
        {
            RequireOutside(directory, backup);
            RequireOutside(directory, options.DataDirectory);
        }

        try
        {
            _ = RaftRestoration.Check(options.ToRaft());
            if (revisionBump != 0)
            {
                await RequireSilentAsync(plan, options, cancellationToken).ConfigureAwait(false);
            }

            RecoveryBackup file = new(backup, options, best);
            await (
                plan.NewerArchive is { } archive
                    ? SaveArchiveAsync(archive, file, options, replayed, cancellationToken)
                    : SaveDirectoryAsync(best, file, cancellationToken)
            ).ConfigureAwait(false);
        }
        catch (RaftException exception)
        {
            throw NodeErrors.Translate(exception, isWrite: false, cancellationToken);
        }

        LoomRestoreOptions restore = new()
        {
            RevisionBump = revisionBump,
            ReplacesCluster = revisionBump == 0 ? null : best.ClusterId,
            IsObstacleChecked = plan.Archives.Count > 0,
            OtherCopies = local,

            // The archive was compared already, or the operator has said to go on without it.
            WithErased = true,
        };
        LoomRestoreReport made = await LoomBackup
            .RestoreAsync(backup, options, restore, cancellationToken)
            .ConfigureAwait(false);
        return made with { MayHaveErasedValues = false };
    }

    private static async Task SaveDirectoryAsync(LoomSurvivor best, RecoveryBackup file, CancellationToken token)
    {
        using RaftDirectory directory = RaftDirectory.OpenForReading(best.Path);
        using LoomStateMachine machine = new(new KeyIndex(), RecordsOf(best));
        using RaftReplay replay = directory.Replay(machine, best.Beside);
        replay.ApplyTo(replay.LastIndex, token);
        RequireSame(best, replay);
        if (!await file.PrepareAsync(best.LastTerm, best.LastIndex, best.Member, token).ConfigureAwait(false))
        {
            await file.SaveAsync(replay.Capture(), token).ConfigureAwait(false);
        }
    }

    private static async Task SaveArchiveAsync(
        SurvivingArchive archive,
        RecoveryBackup file,
        LoomOptions options,
        IProgress<double>? replayed,
        CancellationToken token
    )
    {
        GuardedStorage storage = archive.Storage
            ?? throw Refused($"Recover on {archive.Machine}, which has the archive.");
        if (await file.PrepareAsync(archive.LastTerm, archive.LastIndex, source: null, token).ConfigureAwait(false))
        {
            return;
        }

        ArchiveTarget target = new()
        {
            Progress = new RestoreProgress(replayed),
            Until = ArchiveFile.Parse(archive.LastFile!),
            ScratchDirectory = ScratchFile.DirectoryNear(options.DataDirectory),
        };
        using ArchiveReader reader = await ArchiveReader
            .OpenAsync(storage.SourceOf(""), target, BackupSettings.Keys(options), token)
            .ConfigureAwait(false);
        await file.SaveAsync(reader.Capture(), token).ConfigureAwait(false);
    }

    /// <summary>
    /// Throws if the lost cluster still writes its archive, or has done so since that was examined. The members that the
    /// operator calls lost are then only cut off from this one.
    /// </summary>
    private static async Task RequireSilentAsync(LoomRecoveryPlan plan, LoomOptions options, CancellationToken token)
    {
        foreach (SurvivingArchive archive in plan.Archives.Where(one => one is { Storage: not null, HasState: true }))
        {
            string? obstacle = await ReplacedCluster
                .ObstacleAsync(archive.Storage!.SourceOf(""), plan.Best!.ClusterId, options, token)
                .ConfigureAwait(false);
            ArchiveListing listing = await ArchiveListing.ReadAsync(archive.Storage, token).ConfigureAwait(false);
            if (obstacle is not null || (archive.Problem is null && listing.Current?.Newest.Last != archive.LastIndex))
            {
                throw Refused(
                    $"A cluster still writes the archive in {archive.Place}, so a recovery would make a second one. Look at the other members, and stop those that run."
                );
            }
        }
    }

    /// <summary>
    /// Returns the surviving data directory that the plan has chosen, or throws if the plan forbids a recovery. Every
    /// member must be accounted for, because two survivors that are each recovered alone would make two clusters.
    /// </summary>
    private static LoomSurvivor RequireNoObstacle(LoomRecoveryPlan plan) =>
        plan.Obstacle switch
        {
            LoomRecoveryObstacle.None when plan.Best is { } best => best,
            LoomRecoveryObstacle.QuorumLeft => throw Refused(
                "A quorum of the cluster is left. Start its members with their data directories: nothing is lost then."
            ),
            LoomRecoveryObstacle.OpenVoters => throw Refused(
                $"These members may hold more than {plan.Best!.Path}: {string.Join(", ", plan.Open)}. Examine their directories, too, or name them as lost (LoomRecoveryPlan.Of)."
            ),
            LoomRecoveryObstacle.ForkedArchive => throw Refused(
                $"{plan.Best!.Path} and the archive in {plan.ForkedArchive!.Place} each have writes that the other lacks. Restore that archive, or recover without it."
            ),
            LoomRecoveryObstacle.OpenArchive => throw Refused(
                $"The archive in {plan.OpenArchive!.Place} may hold more. {plan.OpenArchive.Problem}"
            ),
            _ => throw Refused("No directory is in order. Restore a backup, or accept the risk (LoomRecoveryPlan.Of)."),
        };

    /// <summary>
    /// Throws if the data directory that was chosen for a recovery no longer holds what it held when it was examined. A
    /// member may have run in it since, or the path may mean another directory on this machine.
    /// </summary>
    private static void RequireSame(LoomSurvivor best, RaftReplay found)
    {
        if (
            (found.ClusterId, found.Member, found.LastTerm, found.LastIndex)
            != (best.ClusterId, best.Member, best.LastTerm, best.LastIndex)
        )
        {
            throw Refused(
                $"{best.Path} does not hold what was examined on {best.Machine}. Keep its member stopped, and examine all directories again."
            );
        }
    }

    /// <summary>
    /// Throws if the path <paramref name="target"/> lies inside the surviving data directory <paramref name="source"/>.
    /// Nothing may be written there, because it may be the last directory of its cluster.
    /// </summary>
    private static void RequireOutside(string source, string target)
    {
        string inside = Path.TrimEndingDirectorySeparator(Path.GetFullPath(source)) + Path.DirectorySeparatorChar;
        if (Path.GetFullPath(target).StartsWith(inside, StringComparison.Ordinal))
        {
            throw Refused($"{target} is inside {source}, which must stay as it is. Choose another place.");
        }
    }

    private static LoomException Refused(string why) => new(LoomErrorCode.CannotOpen, $"{why} Nothing was changed.");

    private static LoomSurvivor ReadState(
        RaftDirectory directory,
        LoomSurvivor found,
        CancellationToken cancellationToken
    )
    {
        StoredRecordDirectory records = RecordsOf(found);
        using LoomStateMachine machine = new(new KeyIndex(), records);
        using RaftReplay replay = directory.Replay(machine, found.Beside);
        replay.ApplyTo(replay.CommittedIndex, cancellationToken);
        long committed = machine.Revision;
        replay.ApplyTo(replay.LastIndex, cancellationToken);
        return found with
        {
            Member = replay.Member,
            ClusterId = replay.ClusterId,
            Configuration = replay.Configuration,
            KnowsMembers = replay.LeftOut is null,
            IsJoined = records.IsJoined || replay.HasCopies,
            Problem = found.Problem ?? ProblemOf(replay),
            LastTerm = replay.AppliedTerm,
            LastIndex = replay.AppliedIndex,
            CommittedIndex = replay.CommittedIndex,
            Terms = replay.Terms,
            Revision = machine.Revision,
            CommittedRevision = committed,
            Keys = machine.Index.LiveKeys,
            Epoch = machine.Current.Epoch,
            EraseRevision = machine.Current.EraseRevision,
        };
    }

    private static string? ProblemOf(RaftReplay replay) =>
        replay.LeftOut is { } why ? $"Not all of it can be used: {why}."
        : replay.BlockedIndex is { } blocked
            ? $"Entry {blocked} of its log needs a value that none of these directories has. It cannot be applied, nor can any later one."
        : replay.LostIndex is { } lost
            ? $"Entry {lost} of its log is damaged, and none of these directories has a copy."
        : null;

    private static StoredRecordDirectory RecordsOf(LoomSurvivor survivor) =>
        new(
            Path.Combine(survivor.Path, "records"),
            [.. survivor.Beside.Select(other => Path.Combine(other, "records"))]
        );

    private static DateTimeOffset LastWrite(string path)
    {
        DirectoryInfo log = new(Path.Combine(path, "raft"));
        return log.Exists
            ? log.EnumerateFiles().Select(file => new DateTimeOffset(file.LastWriteTimeUtc)).DefaultIfEmpty().Max()
            : default;
    }
}
