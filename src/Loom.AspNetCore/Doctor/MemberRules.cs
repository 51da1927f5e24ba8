using Loom.AspNetCore.Admin;
using Loom.Raft;
using Loom.Store.Inspection;
using Loom.Store.Model;

namespace Loom.AspNetCore.Doctor;

/// <summary>
/// Finds problems of the members themselves, such as a missing leader or quorum, and members that are down, behind,
/// stalled or damaged.
/// </summary>
internal static class MemberRules
{
    public static IEnumerable<Finding> Of(ClusterView cluster) =>
        [
            .. Leader(cluster),
            .. LostWrites(cluster),
            .. Absent(cluster),
            .. Newer(cluster),
            .. cluster.Examined.SelectMany(one => Own(one, cluster)),
        ];

    /// <summary>
    /// Reports observers that have writes which the cluster has lost. An observer may have asked several members, but
    /// only the member that feeds it knows the backup file that holds these writes.
    /// </summary>
    private static IEnumerable<Finding> Newer(ClusterView cluster) =>
        from observer in cluster.Examined.SelectMany(one => one.Root.NewerObservers)
        where
            observer.File.Length > 0
            || !cluster.Examined.Any(one => one.Root.ObserverClocks.Any(fed => fed.Name == observer.Name))
        group observer.File by observer.Name into files
        from file in files.Where(one => one.Length > 0).Distinct().DefaultIfEmpty()
        select Checks.ObserverNewer.Warning(
            file is null
                ? $"The observer {files.Key} has writes that the cluster has lost, and no backup of them yet."
                : $"The observer {files.Key} has kept writes that the cluster has lost, in its file {file}."
        );

    private static IEnumerable<Finding> Leader(ClusterView cluster)
    {
        string[] down = [.. cluster.Down.Where(ClusterView.IsVoter).Select(member => member.Name)];

        // Count the voters here, because members notice the loss of their quorum only after three election timeouts.
        if (cluster.IsMinority && down.Length > 0)
        {
            yield return Checks.NoQuorum.Critical(
                $"No examined member hears {Words.List(down)}. They may be working. The voters that were heard have no quorum without them."
            );
        }
        else if (cluster.Examined.Count > 0 && !cluster.Examined.Any(one => one.Facts.HasLeader))
        {
            yield return cluster.Examined.All(one => one.Facts.NoQuorum)
                ? Checks.NoQuorum.Critical("No examined member has heard a leader for three election timeouts.")
                : Checks.NoLeader.Critical("No examined member knows a leader.");
        }
    }

    private static IEnumerable<Finding> LostWrites(ClusterView cluster) =>
        from id in HoldersOfLostWrites(cluster)
        let name = cluster.Members.FirstOrDefault(member => member.Id == id)?.Name ?? id
        select Checks.WritesLost.Critical(
            $"The data directory of {name} holds acknowledged writes that the cluster lacks.",
            name
        );

    private static IEnumerable<string> HoldersOfLostWrites(ClusterView cluster) =>
        cluster
            .Examined.SelectMany(one => one.Facts.Alarms)
            .Where(alarm => alarm.Kind == "LOSTWRITES")
            .Select(alarm => new MemberId(alarm.MemberId).ToString())
            .Distinct();

    private static IEnumerable<Finding> Absent(ClusterView cluster)
    {
        bool isNextFatal = FurtherLosses.OfVoters(cluster.Configuration, ClusterView.Ids(cluster.Down), []) == 0;

        // Skip the holders of lost writes. The advice for a member that is down would remove the last copy of them.
        IEnumerable<ExaminedMember> absent = cluster.Members.Where(member => member.Facts is null);
        foreach (ExaminedMember member in absent.ExceptBy(HoldersOfLostWrites(cluster), member => member.Id))
        {
            if (!cluster.Down.Contains(member))
            {
                yield return Checks.NotExamined.Warning(Words.Sentence(member.Problem), member.Name);
                continue;
            }

            bool isCritical = isNextFatal && ClusterView.IsVoter(member);
            string seen =
                $"{member.Name} ({member.Role}{PlaceText.In(member.Datacenter)}) responds to no examined member. {Words.Sentence(member.Problem)}";
            if (cluster.IsMinority)
            {
                yield return Checks.MemberUnknown.Warning(seen, member.Name);
                continue;
            }

            yield return Checks.MemberDown.CriticalIf(
                isCritical,
                isCritical && !cluster.Examined.All(one => one.Facts.NoQuorum)
                    ? seen + " No further voter may be lost."
                    : seen,
                member.Name
            );
        }
    }

    private static IEnumerable<Finding> Damage(Examined one)
    {
        if (one.Root.RepairedRecords > 0)
        {
            yield return Checks.RecordsRepaired.Note(
                $"Damaged records that {one.Name} has repaired: {one.Root.RepairedRecords}.",
                one.Name
            );
        }

        if (one.Root.LostValues is { } values)
        {
            Check check =
                one.Root.CopiesMayBeLeft ? Checks.CopyUnreachable
                : one.Root.ApplyLacksValue ? Checks.WritesBlocked
                : Checks.ValueLost;
            yield return check.Critical($"{one.Name} lacks these values: {values}.", one.Name);
        }

        if (one.Root.LostHistory is { } history)
        {
            Check check = one.Root.CopiesMayBeLeft ? Checks.CopyUnreachable : Checks.HistoryLost;
            yield return check.Warning($"{one.Name} lacks these old values: {history}.", one.Name);
        }
    }

    private static IEnumerable<Finding> Own(Examined one, ClusterView cluster)
    {
        MemberReport status = one.Facts;
        if (status.Failure is { } failure)
        {
            yield return Checks.MemberFailed.Critical($"{one.Name} has failed: {Words.Sentence(failure)}", one.Name);
        }

        if (status.NoQuorum && cluster.Examined.FirstOrDefault(other => other.Facts.HasLeader) is { } working)
        {
            yield return Checks.MemberCutOff.CriticalIf(
                ClusterView.IsVoter(one.Member),
                $"{one.Name} hears no leader with a quorum, and {working.Name} does.",
                one.Name
            );
        }

        if (status.Stall is { } stall && status.Activity?.Pause is null && (status.HasLeader || one.Root.IsDiskStalled))
        {
            yield return Checks.WritesStalled.Critical($"{one.Name} says: {stall}", one.Name);
        }

        if (one.Root.TopWriter is { Percent: > 50 } writer)
        {
            string user = writer.User.Length > 0 ? $"The user {writer.User}" : "A caller without a user";
            string keys = writer.Prefix.Length > 0 ? $"under \"{writer.Prefix}\"" : "without keys";
            yield return Checks.WritesFlood.Note(
                $"{user} sends about {writer.WritesPerSecond} writes a second {keys} through {one.Name}. That is {writer.Percent} percent of its writes.",
                one.Name
            );
        }

        if (one.Root.PendingErase > 0)
        {
            yield return Checks.ErasePending.Note(
                $"{one.Name} is erasing up to revision {one.Root.PendingErase}.",
                one.Name
            );
        }

        if (status.RefusedClusterId != 0)
        {
            yield return Checks.ObserverStranded.Warning(
                $"{one.Name} refuses an observer of cluster {status.RefusedClusterId:x}. This cluster does not continue that one.",
                one.Name
            );
        }

        foreach (Finding finding in Damage(one))
        {
            yield return finding;
        }

        if (one.Root.DiffersAt > 0)
        {
            yield return Checks.DataDiffers.Critical(
                $"{one.Name} found at entry {one.Root.DiffersAt} that its data differs from that of others.",
                one.Name
            );
        }
        else if (one == cluster.Examined.FirstOrDefault(other => other.HasAlarm("CORRUPT")))
        {
            yield return Checks.DataDiffers.Critical("The alarm CORRUPT is active, so every write is refused.");
        }

        long behind = one.Root.Links.Select(link => link.EntriesBehind).DefaultIfEmpty().Max();
        if (behind > 0)
        {
            string seen = $"{one.Name} is behind by {behind} {(behind == 1 ? "entry" : "entries")} or more.";
            yield return status.Copy is not null || one.Member.Role is "learner" or "joining"
                ? Checks.MemberLags.Note(seen + " It is copying data.", one.Name)
                : Checks.MemberLags.Warning(seen, one.Name);
        }
    }
}
