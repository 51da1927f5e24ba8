namespace Loom.Administration;

/// <summary>
/// Decides from which of the surviving data directories a new cluster should start, and which writes that may lose. It
/// uses only the reports of the directories, so they may be on different machines.
/// </summary>
/// <remarks>
/// A directory is "in order" if it has no <see cref="LoomSurvivor.Problem"/>: it is neither damaged nor an old copy.
/// </remarks>
internal sealed record LoomRecoveryPlan
{
    /// <summary>
    /// The directories, in the order in which they were given. A directory that another one shows to be an old copy has
    /// a <see cref="LoomSurvivor.Problem"/> here.
    /// </summary>
    public IReadOnlyList<LoomSurvivor> Survivors { get; init; } = [];

    /// <summary>
    /// The directory with the most recent log, or null if none may be chosen. Logs are compared as in an election: by
    /// the term of the last entry, then by its index.
    /// </summary>
    public LoomSurvivor? Best { get; init; }

    /// <summary>The archives that were examined.</summary>
    public IReadOnlyList<SurvivingArchive> Archives { get; init; } = [];

    /// <summary>
    /// The archive that has writes which <see cref="Best"/> lacks, or null if none has. The new cluster then starts with
    /// the state of that archive.
    /// </summary>
    public SurvivingArchive? NewerArchive { get; init; }

    /// <summary>An archive that may hold more than could be read, or null. No cluster may start while there is one.</summary>
    public SurvivingArchive? OpenArchive { get; init; }

    /// <summary>An archive that no log can join with <see cref="Best"/>, or null. No cluster may start while there is one.</summary>
    public SurvivingArchive? ForkedArchive { get; init; }

    /// <summary>
    /// The data directories that hold more than the one chosen for the recovery, but were not chosen because they are
    /// damaged or out of date.
    /// </summary>
    public IReadOnlyList<LoomSurvivor> PassedOver { get; init; } = [];

    /// <summary>The names of the voters that have no undamaged, up-to-date directory among the survivors.</summary>
    public IReadOnlyList<string> Missing { get; init; } = [];

    /// <summary>
    /// The names of the members, including standbys, of which no data directory was examined, not even a damaged one.
    /// Any of them may hold more than the directory that was chosen for the recovery.
    /// </summary>
    public IReadOnlyList<string> NotExamined { get; init; } = [];

    /// <summary>
    /// The names of the members that may hold newer writes than the data directory that was chosen for the recovery.
    /// They have no usable directory here, and the operator has not named them as lost. No cluster may start while this
    /// list is not empty.
    /// </summary>
    public IReadOnlyList<string> Open { get; init; } = [];

    /// <summary>
    /// Whether the missing voters could have acknowledged writes on their own. Writes after
    /// <see cref="CommittedRevision"/> may then be lost.
    /// </summary>
    public bool MayLose { get; init; }

    /// <summary>
    /// Whether the undamaged, up-to-date directories make a quorum. Their members then only have to be started, and
    /// nothing is lost.
    /// </summary>
    public bool HasQuorum { get; init; }

    /// <summary>
    /// The revision up to which the data directory that was chosen for the recovery is known to hold every write.
    /// </summary>
    public long CommittedRevision { get; init; }

    /// <summary>The reason why no new cluster may be started, if there is one.</summary>
    public LoomRecoveryObstacle Obstacle { get; init; }

    /// <summary>Compares the directories of one cluster, and returns the plan for its recovery.</summary>
    /// <param name="survivors">All directories that are left.</param>
    /// <param name="lost">The names of the members that are lost for good, so that it cannot be known what they
    /// held.</param>
    /// <param name="acceptRisk">The operator's reason for accepting a damaged or outdated directory as the best one,
    /// and for starting a new cluster although a quorum is left. If it is null, neither is allowed.</param>
    /// <param name="archives">The archives of the cluster, each of which counts as one more directory.</param>
    /// <exception cref="LoomException">CannotOpen: the directories belong to different clusters.</exception>
    public static LoomRecoveryPlan Of(
        IReadOnlyCollection<LoomSurvivor> survivors,
        IReadOnlyCollection<string>? lost = null,
        string? acceptRisk = null,
        IReadOnlyList<SurvivingArchive>? archives = null
    )
    {
        ArgumentNullException.ThrowIfNull(survivors);
        RequireOneCluster(survivors);
        archives ??= [];
        bool accepts = !string.IsNullOrWhiteSpace(acceptRisk);
        LoomSurvivor[] compared = OldCopies.Mark(survivors);
        LoomSurvivor[] ranked =
        [
            .. compared
                .Where(one => one.HasState)
                .OrderByDescending(one => one.LastTerm)
                .ThenByDescending(one => one.LastIndex)
                .ThenBy(one => one.Problem is not null),
        ];
        LoomSurvivor? best = ranked.FirstOrDefault(one => accepts || one.Problem is null);
        if (best is null)
        {
            return new LoomRecoveryPlan
            {
                Survivors = compared,
                Archives = archives,
                PassedOver = ranked,
                Obstacle = LoomRecoveryObstacle.NoDirectory,
            };
        }

        SurvivingVoters voters = new(best, ranked);
        LoomSurvivor[] usable = [.. ranked.Where(one => one.Problem is null), best];
        string[] notExamined = voters.MembersWithout(survivors);
        string[] open = [.. (accepts ? notExamined : voters.MembersWithout(usable)).Except(lost ?? [])];
        SurvivingArchive? forked = archives.FirstOrDefault(one => one.HasForkedFrom(best));
        SurvivingArchive? newer = forked is null
            ? Newest(archives.Where(one => accepts || one.Problem is null), best)
            : null;
        SurvivingArchive? unread = archives.FirstOrDefault(one => IsOpen(one, archives, accepts));

        // Directories that lack an archived write are old copies, even if they would make a quorum.
        bool hasQuorum = voters.HaveQuorum && forked is null && !archives.Any(one => one.IsAheadOf(best));
        long committed = ranked
            .Where(one => one == best || one.Problem is null)
            .Select(one => one.CommittedRevision)
            .Concat(archives.Select(one => one.Revision))
            .Max(revision => Math.Min(revision, best.Revision));
        return new LoomRecoveryPlan
        {
            Survivors = compared,
            Best = best,
            Archives = archives,
            NewerArchive = newer,
            OpenArchive = unread,
            ForkedArchive = forked,
            PassedOver = [.. ranked.TakeWhile(one => one != best)],
            Missing = voters.VotersWithout(usable),
            NotExamined = notExamined,
            Open = open,
            MayLose = voters.OthersCanCommit || newer is not null || forked is not null,
            HasQuorum = hasQuorum,
            CommittedRevision = newer?.Revision ?? committed,
            Obstacle =
                hasQuorum && !accepts ? LoomRecoveryObstacle.QuorumLeft
                : open.Length > 0 ? LoomRecoveryObstacle.OpenVoters
                : forked is not null ? LoomRecoveryObstacle.ForkedArchive
                : unread is not null ? LoomRecoveryObstacle.OpenArchive
                : LoomRecoveryObstacle.None,
        };
    }

    /// <summary>Returns the archive that is furthest ahead of a directory. Of equal ones, it prefers one that is at hand.</summary>
    private static SurvivingArchive? Newest(IEnumerable<SurvivingArchive> archives, LoomSurvivor best) =>
        archives
            .Where(one => one.IsAheadOf(best))
            .OrderByDescending(one => (one.LastIndex, one.Storage is not null, one.Machine == best.Machine))
            .FirstOrDefault();

    /// <summary>
    /// Returns whether an archive is not accounted for. A bucket that one machine cannot read is accounted for if
    /// another can. Folders with the same path on two machines may be two archives.
    /// </summary>
    private static bool IsOpen(SurvivingArchive archive, IReadOnlyList<SurvivingArchive> all, bool accepts)
    {
        bool isUrl = archive.Place.Contains("://", StringComparison.Ordinal);
        return !all.Any(one =>
            one.Place == archive.Place
            && (isUrl || one.Machine == archive.Machine)
            && one.HasState
            && (accepts || one.Problem is null)
        );
    }

    private static void RequireOneCluster(IReadOnlyCollection<LoomSurvivor> survivors)
    {
        LoomSurvivor[] known = [.. survivors.Where(one => one.ClusterId != 0)];
        if (known.FirstOrDefault(one => one.ClusterId != known[0].ClusterId) is { } other)
        {
            throw new LoomException(
                LoomErrorCode.CannotOpen,
                $"{known[0].Path} is of cluster {known[0].ClusterId:x}, and {other.Path} is of cluster {other.ClusterId:x}. Name only directories of one cluster."
            );
        }
    }
}
