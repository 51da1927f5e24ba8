using System.Globalization;
using Loom.AspNetCore.Admin;
using Loom.Store.Inspection;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.AspNetCore.Doctor;

/// <summary>
/// Finds problems of storage: full, slow or unsuitable disks, missing or failing backups, an unfinished import, too
/// much history, and a quota, or a limit of leases or indexes, that is nearly reached.
/// </summary>
internal static class SpaceRules
{
    private const long ComfortableBytes = 512L << 20;
    private const long ComfortableInodes = 100;
    private const long NotableBytes = 64L << 20;
    private const double SlowFlushMilliseconds = 50;

    private static readonly string[] InMemory = ["tmpfs", "ramfs", "devtmpfs"];
    private static readonly string[] NotLocal =
    [
        "overlay",
        "overlayfs",
        "aufs",
        "nfs",
        "nfs4",
        "cifs",
        "smb2",
        "smb3",
        "smbfs",
        "9p",
        "v9fs",
        "fuse.sshfs",
        "fuse.s3fs",
        "fuse.gcsfuse",
        "fuse.glusterfs",
        "fuse.fuse-overlayfs",
    ];

    public static IEnumerable<Finding> Of(ClusterView cluster) =>
        cluster
            .Examined.SelectMany(one => (Finding?[])[Kind(one), Speed(one)])
            .Concat(Backups(cluster))
            .Append(BackupPlace(cluster))
            .Append(NoBackups(cluster))
            .Append(Import(cluster))
            .Concat(cluster.Members.Select(member => Space(member, cluster)))
            .Append(Quota(cluster))
            .Append(Leases(cluster))
            .Append(Catalog(cluster))
            .Append(History(cluster))
            .OfType<Finding>();

    /// <summary>Reports a full disk. The alarm shows it also for a member whose disk was not examined.</summary>
    private static Finding? Space(ExaminedMember member, ClusterView cluster)
    {
        if (member.Facts?.SpacePause is { } pause)
        {
            return Checks.DiskFull.Critical($"{member.Name} waits for space: {Words.Sentence(pause)}", member.Name);
        }

        if (member.Facts is { Root: not null } facts)
        {
            return Disk(new Examined(member, facts));
        }

        IReadOnlyList<ClusterAlarm> alarms = (member.Facts ?? cluster.Newest)?.Alarms ?? [];
        return alarms.Any(alarm => alarm.Kind == "LOWDISK" && alarm.MemberId == member.MemberId.Value)
            ? Checks.DiskFull.Critical($"The alarm LOWDISK is active for {member.Name}.", member.Name)
            : null;
    }

    private static Finding? Disk(Examined one)
    {
        MemberReport status = one.Facts;
        if (one.Root.Disk is not { } disk)
        {
            return Checks.DiskUnreadable.Warning($"On {one.Name}, {Words.Sentence(one.Root.DiskProblem)}", one.Name);
        }

        string seen =
            $"{one.Name} has {Words.Size(disk.FreeBytes)} free in {disk.Directory}, and {Words.Size(status.SizeInUseBytes)} of data. Its limit is {Words.Size(disk.MinFreeBytes)} free.";
        string inodes = $"{one.Name} has {disk.FreeInodes} free inodes in {disk.Directory}. Each new file needs one.";
        return disk.FreeBytes < disk.MinFreeBytes
            || status.Alarms.Any(alarm => alarm.Kind == "LOWDISK" && alarm.MemberId == status.MemberId)
                ? Checks.DiskFull.Critical(seen, one.Name)
            : disk.FreeInodes == 0 ? Checks.DiskFull.Critical(inodes, one.Name)
            : disk.FreeInodes < ComfortableInodes ? Checks.DiskLow.Warning(inodes, one.Name)
            : disk.FreeBytes - disk.MinFreeBytes < Math.Max(ComfortableBytes, status.SizeInUseBytes)
                ? Checks.DiskLow.Warning(seen, one.Name)
            : null;
    }

    /// <summary>Reports each fault of an archive once, although all members that share it know of that fault.</summary>
    private static IEnumerable<Finding?> Backups(ClusterView cluster)
    {
        foreach (Examined one in cluster.Examined.DistinctBy(one => one.Root.Archive?.Writer ?? one.Name))
        {
            string name = one.Root.Archive?.Writer ?? one.Name;
            if (one.Root.Archive?.Warning() is { } warning)
            {
                yield return one.Root.Archive.IsAhead
                    ? Checks.ArchiveAhead.Critical($"{name}: {warning}", name)
                    : Checks.BackupFails.Warning($"{name}: {warning}", name);
            }

            if (one.Root.Archive?.Damage is { } damage)
            {
                yield return Checks.BackupDamaged.Warning($"{name}: {damage}", name);
            }
        }

        foreach (Examined one in cluster.Examined.Where(one => one.Root.Archive?.KeyProblem is not null))
        {
            yield return Checks.BackupKeysDiffer.Warning($"{one.Name}: {one.Root.Archive!.KeyProblem}", one.Name);
        }
    }

    private static Finding? BackupPlace(ClusterView cluster)
    {
        Examined[] knowing = [.. cluster.Examined.Where(one => one.Root.Archive is not null)];
        bool mayBeKnown =
            knowing.Any(one => ClusterView.IsVoter(one.Member))
            || cluster.Members.Any(member => ClusterView.IsVoter(member) && member.Facts is null);
        return knowing.Length == 0 || mayBeKnown
            ? null
            : Checks.BackupsUnknown.Warning($"Only {Words.List(knowing.Select(one => one.Name))} can see the backups.");
    }

    /// <summary>
    /// Reports a cluster that has keys but no backups. It reports nothing unless all members were examined, because a
    /// missing one may be the one that takes the backups.
    /// </summary>
    private static Finding? NoBackups(ClusterView cluster)
    {
        bool mayHaveBackups =
            cluster.Examined.Count < cluster.Members.Count
            || cluster.Examined.Any(one => one.Root.GaveBackup || one.Root.Archive is not null);
        long keys = cluster.Examined.Select(one => one.Facts.Keys).DefaultIfEmpty().Max();
        string seen = $"The cluster has {Words.Count(keys, "key")}, and no member knows of a backup.";
        return mayHaveBackups || keys == 0 ? null
            : cluster.Members.Count > 1 ? Checks.NoBackups.Warning(seen)
            : Checks.NoBackups.Note(seen);
    }

    private static string Filler(ClusterView cluster)
    {
        if (cluster.LargestPrefix is not { } largest)
        {
            return "";
        }

        string users = largest.Users.Count > 0 ? $" These users may write there: {Words.List(largest.Users)}." : "";
        return $" The largest prefix is \"{largest.Prefix}\", with {Words.Count(largest.Keys, "key")} and about {Words.Size(largest.Bytes)}.{users}";
    }

    private static Finding? Import(ClusterView cluster) =>
        cluster.Examined.Any(one => one.Root.IsImporting)
            ? Checks.ImportUnfinished.Warning("The cluster serves no client until the import has finished.")
            : null;

    private static Finding? Kind(Examined one)
    {
        if (one.Root.Disk is not { } disk)
        {
            return null;
        }

        string seen = $"{one.Name} keeps its data in {disk.Directory}, which is on {disk.FileSystem}.";
        return InMemory.Contains(disk.FileSystem) ? Checks.DataInMemory.Warning(seen, one.Name)
            : NotLocal.Contains(disk.FileSystem) ? Checks.DataNotLocal.Warning(seen, one.Name)
            : null;
    }

    private static Finding? Speed(Examined one) =>
        one.Root is { FlushMilliseconds: > SlowFlushMilliseconds } facts
        && facts.Flushes >= (facts.FlushMilliseconds > facts.ElectionTimeoutMilliseconds ? 2 : FlushTimes.Fewest)
            ? Checks.DiskSlow.CriticalIf(
                facts.FlushMilliseconds > facts.ElectionTimeoutMilliseconds / 2,
                $"On {one.Name}, half of the last {facts.Flushes} flushes took {Words.Time(facts.FlushMilliseconds)} or more.",
                one.Name
            )
            : null;

    /// <summary>
    /// Reports data that is near or at the quota. There is one finding for the whole cluster, because the smallest
    /// quota limits all members.
    /// </summary>
    private static Finding? Quota(ClusterView cluster)
    {
        Examined? fullest = cluster.Reporting.Where(one => one.Facts.QuotaBytes > 0).MaxBy(one => Share(one));
        double share = fullest is null ? 0 : Share(fullest);
        string seen = fullest is null
            ? ""
            : $"The data takes {Words.Size(LiveBytes(fullest))}, and the quota of {fullest.Name} is {Words.Size(fullest.Facts.QuotaBytes)}.{Filler(cluster)}";
        return cluster.Reporting.Any(one => one.HasAlarm("NOSPACE"))
                ? Checks.QuotaReached.Critical($"The alarm NOSPACE is active. {seen}".TrimEnd())
            : share >= 1 ? Checks.QuotaReached.Critical(seen)
            : share >= 0.8 ? Checks.QuotaNear.Warning(seen)
            : null;
    }

    /// <summary>
    /// Reports, once for the whole cluster, that most of the data is history. It reports nothing if a member compacts
    /// by itself, because the operator has then chosen how much to keep.
    /// </summary>
    private static Finding? History(ClusterView cluster) =>
        !cluster.Examined.Any(one => Compacts(one.Root))
        && cluster.Examined.MaxBy(one => one.Root.Versions)
            is { Facts: { SizeInUseBytes: >= NotableBytes } most, Root.Versions: long versions }
        && versions > 2 * most.Keys
            ? Checks.HistoryLarge.Warning(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"The data takes {Words.Size(most.SizeInUseBytes)}. It has {most.Keys:N0} keys, and {versions - most.Keys:N0} older versions and deletions."
                )
            )
            : null;

    private static bool Compacts(RootReport member) =>
        member.Settings.GetValueOrDefault(nameof(LoomOptions.AutoCompactionPeriod), "0") != "0"
        || member.Settings.GetValueOrDefault(nameof(LoomOptions.AutoCompactionRevisions), "0") != "0";

    private static Finding? Leases(ClusterView cluster) =>
        cluster.Examined.MaxBy(one => one.Root.LeaseShare)?.Root is { LeaseShare: >= LeaseTable.WarningShare } root
            ? Checks.LeasesNearLimit.CriticalIf(
                root.LeaseShare >= 1,
                $"The cluster has {Words.Count(root.Leases, "lease")}, and {(int)(100 * root.LeaseShare)} percent of their limit is used."
            )
            : null;

    private static Finding? Catalog(ClusterView cluster)
    {
        // A change that does not fit is refused whole, so the share stays a little below 1.
        const double FullShare = 0.95;
        RootReport? root = cluster.Examined.MaxBy(one => one.Root.CatalogShare)?.Root;
        if (root is not { CatalogShare: >= CatalogShares.WarningShare })
        {
            return null;
        }

        string owner = root.CatalogOwner.Length == 0 ? "callers without a login" : $"the user {root.CatalogOwner}";
        return Checks.CatalogNearLimit.CriticalIf(
            root.CatalogShare >= FullShare,
            $"The indexes and shapes of {owner} take {Math.Min(100, (int)(100 * root.CatalogShare))} percent of their room."
        );
    }

    /// <summary>
    /// Returns the size of a member's data without its history. History does not count, because a busy store fills its
    /// quota with it, and drops it as needed.
    /// </summary>
    private static long LiveBytes(Examined member) => member.Facts.LiveBytes;

    private static double Share(Examined member) => (double)LiveBytes(member) / member.Facts.QuotaBytes;
}
