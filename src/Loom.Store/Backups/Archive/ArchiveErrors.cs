using System.Globalization;
using Loom.Platform;

namespace Loom.Store.Backups;

/// <summary>The reasons why an archive does not give the state that was asked for.</summary>
internal static class ArchiveErrors
{
    private const string NameTime =
        "To use a state that it has, name its time with --at (loom serve: --restore-at, LoomOptions.RestoreAt).";

    /// <summary>Formats a time so that the options accept it, and mean exactly this moment.</summary>
    public static string Text(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.FFF'Z'", CultureInfo.InvariantCulture);

    /// <summary>Returns the clause that tells an operator how to replace a lost cluster with its newest state.</summary>
    public static string RestoreAdvice(string path, ulong cluster, LoomOptions options) =>
        StartAdvice(path, [cluster]) + NewestAdvice(options);

    /// <summary>Returns the clause that removes a time which is left from an earlier restore, or "" if there is none.</summary>
    public static string NewestAdvice(LoomOptions options) =>
        options.RestoreAt.Length == 0 ? "" : ". For the newest state, also remove --restore-at (LoomOptions.RestoreAt)";

    /// <summary>
    /// Returns the advice to restore an archive in place of a state that went on without it. The archive knows nothing
    /// of that state, so the flags must carry all that a restore would otherwise read there.
    /// </summary>
    /// <param name="path">The place of the archive.</param>
    /// <param name="clusters">The owner of the archive, and then the clusters that have followed it.</param>
    /// <param name="revision">The revision of the state that is given up, which clients may have seen.</param>
    /// <param name="epoch">Its epoch, which fencing tokens carry.</param>
    /// <param name="erased">The revision of its last erase, or 0.</param>
    public static string RestoreInsteadAdvice(
        string path,
        IEnumerable<ulong> clusters,
        long revision,
        long epoch,
        long erased
    )
    {
        const long Step = LoomBackup.DefaultRevisionBump;
        long bump = (Math.Max(revision / Step, epoch) + 1) * Step;
        string advice =
            $"{StartAdvice(path, clusters)}. Also raise the revision (LoomOptions.RestoreRevisionBump) with --restore-bump-revision {bump}";
        return erased <= 0
            ? advice
            : $"{advice}. That may undo the erase at revision {erased}: add --restore-with-erased (LoomOptions.RestoreWithErased), and afterwards delete those values and run loom erase again";
    }

    private static string StartAdvice(string path, IEnumerable<ulong> clusters)
    {
        string ids = string.Join(',', clusters.Select(id => $"{id:x}"));
        return string.Format(
            CultureInfo.InvariantCulture,
            "start each voter without data, and with --restore-from {0} --replaces {1} (an application sets LoomOptions.RestoreFrom and ReplacesCluster instead)",
            ShellWord.Of(path),
            ids
        );
    }

    public static LoomException BeforeRestore(string place, ulong earlier) =>
        Refused(
            $"At that point, the archive in {place} has the earlier cluster {earlier:x}, whose changes do not lead to the present. Restore a copy of that point with loom backup restore, and take the values from there."
        );

    public static LoomException Refused(string text) => new(LoomErrorCode.CannotOpen, $"{text} Nothing was changed.");

    public static LoomException None(string place) =>
        Refused(
            $"{place} holds no archive. Name the --backup-dir or --backup-url of a member (LoomOptions.BackupDirectory), or one backup file. loom backup list shows what is there."
        );

    public static LoomException OfOtherCluster(string place, ulong found, ulong wanted) =>
        Refused($"{place} belongs to the cluster {found:x}, and not to {wanted:x}. Name the backups of that cluster.");

    public static LoomException Contested(string place) =>
        Refused(
            $"Two clusters have started an archive in {place}. The names of the files have their ids: move those of one cluster to another place."
        );

    public static LoomException NotReached(string place, ArchiveTarget target, ArchiveListing listing) =>
        Refused(
            $"The archive in {place} does not reach {(target.Time is { } time ? Text(time) : $"revision {target.Revision ?? target.Until?.Revision}")}. {listing.DescribeReach()} Name a point in that time."
        );

    public static LoomException Hole(string place, string where, ArchiveListing listing) =>
        new(
            LoomErrorCode.Corruption,
            $"The archive in {place} has a hole: {where}. Nothing was changed. Put the missing files back, if you have them. {listing.DescribeReach()} {NameTime}"
        );

    public static LoomException Damaged(string path, string what, long goodUntil) =>
        new(
            LoomErrorCode.Corruption,
            $"{path}: {what} Nothing was changed. The archive is intact until {Text(DateTimeOffset.FromUnixTimeMilliseconds(goodUntil))}. {NameTime}"
        );

    public static LoomException Ambiguous(string place, long revision) =>
        Refused(
            $"The dates in the archive in {place} pass that time more than once, because the cluster's clocks were wrong. One such point is near revision {revision}. Name a revision instead (--rev)."
        );
}
