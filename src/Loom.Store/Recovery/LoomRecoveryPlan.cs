namespace Loom.Administration;

/// <summary>
/// Which of the surviving data directories a new cluster should begin from, and what that may cost. Decides only by what
/// the directories say, so they may stand on different machines.
/// </summary>
internal sealed record LoomRecoveryPlan
{
    /// <summary>
    /// The directories in the order in which they were given. One that another shows to be an old copy has a
    /// <see cref="LoomSurvivor.Problem"/> here.
    /// </summary>
    public IReadOnlyList<LoomSurvivor> Survivors { get; init; } = [];

    /// <summary>
    /// The directory that holds most, as an election would decide: by the term of the last entry, then by its index.
    /// Null: none may be chosen.
    /// </summary>
    public LoomSurvivor? Best { get; init; }

    /// <summary>Directories that hold more than the best one, and are damaged or out of date.</summary>
    public IReadOnlyList<LoomSurvivor> PassedOver { get; init; } = [];

    /// <summary>Names of the voters of which no directory is there that is in order.</summary>
    public IReadOnlyList<string> Missing { get; init; } = [];

    /// <summary>
    /// Names of the members of which no directory was examined, not even a damaged one; standbys too. One of them may hold
    /// more than the best.
    /// </summary>
    public IReadOnlyList<string> NotExamined { get; init; } = [];

    /// <summary>
    /// Names of the members that may hold more than the best directory, for all that is known. No directory of theirs is
    /// in order, and they were not named as lost. No cluster begins while there is one.
    /// </summary>
    public IReadOnlyList<string> Open { get; init; } = [];

    /// <summary>
    /// The missing voters could acknowledge writes alone. So writes after <see cref="CommittedRevision"/> may be lost.
    /// </summary>
    public bool MayLose { get; init; }

    /// <summary>
    /// The directories that are in order belong to a quorum: their members only have to be started, and nothing is lost.
    /// </summary>
    public bool HasQuorum { get; init; }

    /// <summary>Every write up to this revision is in the best directory.</summary>
    public long CommittedRevision { get; init; }

    /// <summary>What stands against a new cluster.</summary>
    public LoomRecoveryObstacle Obstacle { get; init; }

    /// <summary>Compares directories of one cluster.</summary>
    /// <param name="survivors">All that are left.</param>
    /// <param name="lost">Names of the members that are lost for good, so that nothing can say what they held.</param>
    /// <param name="acceptRisk">Why a damaged or outdated directory may be the best one, and why a cluster may begin
    /// although a quorum is left. Null: neither may.</param>
    /// <exception cref="LoomException">CannotOpen: they are of different clusters.</exception>
    public static LoomRecoveryPlan Of(
        IReadOnlyCollection<LoomSurvivor> survivors,
        IReadOnlyCollection<string>? lost = null,
        string? acceptRisk = null
    )
    {
        ArgumentNullException.ThrowIfNull(survivors);
        RequireOneCluster(survivors);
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
                PassedOver = ranked,
                Obstacle = LoomRecoveryObstacle.NoDirectory,
            };
        }

        SurvivingVoters voters = new(best, ranked);
        LoomSurvivor[] usable = [.. ranked.Where(one => one.Problem is null), best];
        string[] notExamined = voters.MembersWithout(survivors);
        string[] open = [.. (accepts ? notExamined : voters.MembersWithout(usable)).Except(lost ?? [])];
        bool hasQuorum = voters.HaveQuorum;
        return new LoomRecoveryPlan
        {
            Survivors = compared,
            Best = best,
            PassedOver = [.. ranked.TakeWhile(one => one != best)],
            Missing = voters.VotersWithout(usable),
            NotExamined = notExamined,
            Open = open,
            MayLose = voters.OthersCanCommit,
            HasQuorum = hasQuorum,
            CommittedRevision = ranked
                .Where(one => one == best || one.Problem is null)
                .Max(one => Math.Min(one.CommittedRevision, best.Revision)),
            Obstacle =
                hasQuorum && !accepts ? LoomRecoveryObstacle.QuorumLeft
                : open.Length > 0 ? LoomRecoveryObstacle.OpenVoters
                : LoomRecoveryObstacle.None,
        };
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
