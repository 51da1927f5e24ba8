using Loom.Store.Backups;

namespace Loom.Server.Cli.Backups;

/// <summary>
/// Tells the operator what to do before a new cluster may start (<see cref="LoomRecoveryPlan.Obstacle"/>).
/// </summary>
/// <param name="Survivors">The data directories that were examined.</param>
/// <param name="Plan">The recovery plan that follows from them.</param>
/// <param name="Paths">The directories and reports, as the user named them.</param>
/// <param name="Lost">The names of the members that are lost for good.</param>
/// <param name="AcceptedRisk">The operator's reason for accepting a damaged directory, or null if none is
/// accepted.</param>
/// <param name="ArchiveFlags">The flags about the archive that the operator has given.</param>
/// <param name="IsLocal">Whether the directory or archive that holds most is on this machine.</param>
internal sealed record RecoverSteps(
    IReadOnlyList<LoomSurvivor> Survivors,
    LoomRecoveryPlan Plan,
    string[] Paths,
    string[] Lost,
    string? AcceptedRisk,
    string ArchiveFlags,
    bool IsLocal
)
{
    private const string Join =
        "copy the directories of the other members to this machine, and name them too: loom recover joins what they have";

    private const string Observer =
        "save the data of a running observer, and restore that: loom backup save FILE --endpoints OBSERVER";

    private bool MayJoinMore => Reports.Any() || Survivors.Count == 1 || Plan.NotExamined.Count > 0;

    /// <summary>
    /// The advice that <c>loom recover</c> prints when surviving data directories are damaged, such as to use
    /// <c>--accept-risk</c>. It names only what the operator has not tried yet.
    /// </summary>
    private string Accept =>
        !string.IsNullOrWhiteSpace(AcceptedRisk) || !Survivors.Any(one => one.HasState)
            ? (MayJoinMore ? Join : Observer)
        : Reports.Any() || Survivors.Count == 1
            ? $"{Join}. Without them, accept a damaged directory with --accept-risk REASON"
        : "accept a damaged directory with --accept-risk REASON";

    /// <summary>
    /// The sentence in which <c>loom recover</c> tells the operator what to do next, such as to restore a backup or to
    /// start the surviving members.
    /// </summary>
    public string Next =>
        Plan.Obstacle switch
        {
            LoomRecoveryObstacle.NoDirectory => $"Restore a backup (loom backup restore, with --replaces), or {Accept}",
            _ when Plan.HasQuorum => "Next, start these members",
            LoomRecoveryObstacle.OpenVoters => $"{Unseen}. Next, {Look}",
            LoomRecoveryObstacle.ForkedArchive => $"{Forked}. Next, {Choose}",
            LoomRecoveryObstacle.OpenArchive => $"{Unread} Next, {ReachArchive}",
            _ when IsLocal => $"Next: loom recover {string.Join(' ', Paths)}{Given} --data-dir NEW",
            _ => $"Next, {There}",
        };

    /// <summary>The members whose data directory <c>loom recover</c> has examined and found damaged.</summary>
    private string[] Damaged => [.. Plan.Open.Except(Plan.NotExamined)];

    private string[] Unknown => [.. Plan.Open.Intersect(Plan.NotExamined)];

    private string Unseen =>
        Unknown.Length > 0
            ? $"nothing is known of {RecoverText.Join(Unknown, "")}, which may hold more"
            : $"the data of {RecoverText.Join(Damaged, "")} is not in order, and may hold more";

    private string Forked =>
        $"{Plan.Best!.Path} (up to revision {Plan.Best.Revision}) and the archive in {Plan.ForkedArchive!.Place} (up to revision {Plan.ForkedArchive.Revision}) each have writes that the other lacks, as after a start from an old copy of a disk";

    private string Choose =>
        "choose one. To keep the directory's writes, add --without-archive. To keep the archive's, "
        + ArchiveErrors.RestoreInsteadAdvice(
            Plan.ForkedArchive!.Place,
            [Plan.Best!.ClusterId],
            Plan.Best.Revision,
            Plan.Best.Epoch,
            Plan.Best.EraseRevision
        );

    private string Unread => $"the archive in {Plan.OpenArchive!.Place} may hold more. {Plan.OpenArchive.Problem}";

    private string ReachArchive =>
        Plan.OpenArchive!.HasState
            ? "put the missing files back. Or take the archive as far as it can be read: --accept-risk REASON"
            : "give this command what the members had: the credentials, --backup-key-file FILE, or the present place as --archive PLACE. If the archive is lost for good, add --without-archive";

    private string Look =>
        (
            Unknown.Length > 0
                ? "run on the machine of each: loom recover DIR -o json > FILE, and name these files here too"
                : Accept
        ) + $". Name those that are lost for good: --lost {string.Join(',', Lost.Union(Plan.Open))}";

    /// <summary>
    /// The flags <c>--lost</c> and <c>--accept-risk</c> as the operator has given them, to repeat in the next
    /// <c>loom recover</c> command.
    /// </summary>
    private string Given =>
        (Lost.Length == 0 ? "" : $" --lost {string.Join(',', Lost)}")
        + (string.IsNullOrWhiteSpace(AcceptedRisk) ? "" : $" --accept-risk '{AcceptedRisk}'")
        + ArchiveFlags;

    /// <summary>
    /// The advice to run <c>loom recover</c> on the machine of the data directory that holds the most, with the full
    /// command. The command includes the report files about the other directories, because that machine knows nothing
    /// of them.
    /// </summary>
    private string There =>
        $"on {Machine}: loom recover {string.Join(' ', Reports.Prepend(DirectoryThere))}{Given} --data-dir NEW";

    /// <summary>The machine that has the directory or the archive which holds most.</summary>
    private string Machine => Plan.NewerArchive?.Machine ?? Plan.Best!.Machine;

    private string DirectoryThere =>
        Survivors.Prepend(Plan.Best!).FirstOrDefault(one => one.Machine == Machine, Plan.Best!).Path;

    private IEnumerable<string> Reports =>
        Paths.Where(path => !Directory.Exists(path)).Select(path => Path.GetFileName(path));

    /// <summary>
    /// The error that says why <c>loom recover</c> may not create a new cluster on this machine, or null if it may.
    /// </summary>
    public CommandException? Refusal =>
        Plan.Obstacle switch
        {
            LoomRecoveryObstacle.NoDirectory => Refuse(
                $"no directory is in order. {Survivors[0].Path}: {Survivors[0].Problem}",
                $"restore a backup (loom backup restore, with --replaces), or {Accept}"
            ),
            LoomRecoveryObstacle.QuorumLeft => Refuse(
                $"{RecoverText.Sound(Survivors)} can go on alone: a quorum of the cluster is left",
                "start them with their data directories; nothing is lost then"
            ),
            LoomRecoveryObstacle.OpenVoters => Refuse(Unseen, Look),
            LoomRecoveryObstacle.ForkedArchive => Refuse(Forked, Choose),
            LoomRecoveryObstacle.OpenArchive => Refuse(Unread, ReachArchive),
            _ when !IsLocal => Refuse(
                $"{Plan.NewerArchive?.Place ?? Plan.Best!.Path} on {Machine} holds most, and it is not on this machine",
                $"run {There}"
            ),
            _ => null,
        };

    private static CommandException Refuse(string problem, string fix) => CommandException.Failure(problem, fix);
}
