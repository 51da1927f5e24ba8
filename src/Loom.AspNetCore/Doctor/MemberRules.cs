using Loom.AspNetCore.Admin;
using Loom.Core.Model;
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
            .. Copies(cluster),
            .. cluster.Members.Except(cluster.Down).SelectMany(member => Lag(member, cluster)),
            .. cluster.Reporting.SelectMany(one => Own(one, cluster)),
            .. cluster.Reporting.SelectMany(Damage),
            .. cluster.Reporting.SelectMany(Warnings),
            .. cluster.Examined.SelectMany(Activity),
        ];

    /// <summary>Reports observers that have writes which the cluster has lost. Each may have asked several members.</summary>
    private static IEnumerable<Finding> Newer(ClusterView cluster) =>
        from name in cluster.Examined.SelectMany(one => one.Root.NewerObservers).Distinct()
        select Checks.ObserverNewer.Warning(
            $"The observer {name} has writes that the cluster has lost, and is not ready."
        );

    private static IEnumerable<Finding> Leader(ClusterView cluster)
    {
        string[] down = [.. cluster.Down.Where(ClusterView.IsVoter).Select(member => member.Name)];

        // Count the voters here, because members notice the loss of their quorum only after three election timeouts.
        if (cluster.IsMinority && down.Length > 0)
        {
            yield return Checks.NoQuorum.Critical(
                $"No examined member hears {Words.List(down)}. They may be working. The voters that were heard have no quorum without them.{StillNeeded(cluster)}"
            );
        }
        else if (cluster.Reporting.Count > 0 && !cluster.Reporting.Any(one => one.Facts.HasLeader))
        {
            yield return cluster.Reporting.All(one => one.Facts.NoQuorum)
                ? Checks.NoQuorum.Critical("No examined member has heard a leader for three election timeouts.")
                : Checks.NoLeader.Critical("No examined member knows a leader.");
        }
    }

    /// <summary>Returns a sentence for each voter that an operator may have stopped too early, taking it for gone.</summary>
    private static string StillNeeded(ClusterView cluster) =>
        string.Concat(
            from member in cluster.Down.Where(ClusterView.IsLosingVote)
            select $" {member.Name} is {member.Change}, but it counts until that change is committed: start it again."
        );

    private static IEnumerable<Finding> LostWrites(ClusterView cluster) =>
        from id in HoldersOfLostWrites(cluster)
        let name = cluster.Members.FirstOrDefault(member => member.Id == id)?.Name ?? id
        select Checks.WritesLost.Critical(
            $"The data directory of {name} holds acknowledged writes that the cluster lacks.",
            name
        );

    private static IEnumerable<string> HoldersOfLostWrites(ClusterView cluster) =>
        cluster
            .Reporting.SelectMany(one => one.Facts.Alarms)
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
                // A member that was not asked has no problem: the status cannot ask one without a client port.
                if (member.Problem is not null)
                {
                    yield return Checks.NotExamined.Warning(Words.Sentence(member.Problem), member.Name);
                }

                continue;
            }

            bool isCritical = isNextFatal && ClusterView.IsVoter(member);
            string seen =
                $"{member.Name} ({member.Role}{PlaceText.In(member.Datacenter)}) responds to no examined member. {Words.Sentence(member.Problem)}".TrimEnd();
            if (cluster.IsMinority)
            {
                yield return Checks.MemberUnknown.Warning(seen, member.Name);
                continue;
            }

            yield return Checks.MemberDown.CriticalIf(
                isCritical,
                isCritical && !cluster.Reporting.All(one => one.Facts.NoQuorum)
                    ? seen + " No further voter may be lost."
                    : seen,
                member.Name
            );
        }
    }

    private static IEnumerable<Finding> Damage(Examined one)
    {
        if (one.Facts.Root?.RepairedRecords > 0)
        {
            yield return Checks.RecordsRepaired.Note(
                $"Damaged records that {one.Name} has repaired: {one.Root.RepairedRecords}.",
                one.Name
            );
        }

        if (one.Facts.HasLostValues)
        {
            Check check =
                one.Facts.CopiesMayBeLeft ? Checks.CopyUnreachable
                : one.Facts.ApplyLacksValue ? Checks.WritesBlocked
                : Checks.ValueLost;
            string which = one.Facts.Root?.LostValues is { } values ? $"these values: {values}" : "some values";
            yield return check.Critical($"{one.Name} lacks {which}.", one.Name);
        }

        if (one.Facts.Root?.LostHistory is { } history)
        {
            Check check = one.Facts.CopiesMayBeLeft ? Checks.CopyUnreachable : Checks.HistoryLost;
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

        if (status.NoQuorum && cluster.Reporting.FirstOrDefault(other => other.Facts.HasLeader) is { } working)
        {
            yield return Checks.MemberCutOff.CriticalIf(
                ClusterView.IsVoter(one.Member),
                $"{one.Name} hears no leader with a quorum, and {working.Name} does.",
                one.Name
            );
        }

        if (status.HasLostFiles)
        {
            yield return Checks.FilesDeleted.Critical($"{one.Name} says: {status.Stall}", one.Name);
        }
        else if (
            status.Stall is { } stall
            && status.SpacePause is null
            && (status.HasLeader || one.Facts.IsDiskStalled)
        )
        {
            yield return Checks.WritesStalled.Critical($"{one.Name} says: {stall}", one.Name);
        }

        if (status.RefusedClusterId != 0)
        {
            yield return Checks.ObserverStranded.Warning(
                $"{one.Name} refuses an observer of cluster {status.RefusedClusterId:x}. This cluster does not continue that one.",
                one.Name
            );
        }

        if (one.Facts.DiffersAt > 0)
        {
            yield return Checks.DataDiffers.Critical(
                $"{one.Name} found at entry {one.Facts.DiffersAt} that its data differs from that of others. {one.Facts.VersionConflict}".TrimEnd(),
                one.Name
            );
        }
        else if (one == cluster.Reporting.FirstOrDefault(other => other.HasAlarm("CORRUPT")))
        {
            yield return Checks.DataDiffers.Critical("The alarm CORRUPT is active, so every write is refused.");
        }
    }

    private static IEnumerable<Finding> Activity(Examined one)
    {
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
    }

    private static IEnumerable<Finding> Warnings(Examined one)
    {
        if (one.Facts.StateTooLarge is { } why)
        {
            yield return Checks.MemoryLow.Critical($"{one.Name} cannot catch up. {why}", one.Name);
        }
        else if (one.Facts.LacksMemory)
        {
            yield return Checks.MemoryLow.Critical(
                $"{one.Name} refuses puts, because its keys fill its memory.",
                one.Name
            );
        }

        // With root's part of the report, other rules name each cause of a warning, such as a certificate.
        foreach (string warning in one.Facts.Root is null ? one.Facts.Warnings : [])
        {
            yield return Checks.MemberWarns.Warning($"{one.Name}: {warning}", one.Name);
        }
    }

    private static IEnumerable<Finding> Copies(ClusterView cluster)
    {
        IReadOnlyList<ExaminedMember> holders = cluster.WithData;
        if (cluster.Reporting.Any(one => one.Facts.LacksState) && holders.DistinctBy(one => one.Datacenter).Count() < 2)
        {
            string names = Words.List(holders.Select(one => one.Name));
            yield return Checks.FewCopies.CriticalIf(
                holders.Count < 2,
                holders.Count == 0
                    ? "No member that responds has the data."
                    : $"Only {names} {(holders.Count == 1 ? "has" : "have")} the data. The others wait for a copy."
            );
        }
    }

    private static IEnumerable<Finding> Lag(ExaminedMember member, ClusterView cluster)
    {
        long behind = member.Facts?.Root?.Links.Max(link => (long?)link.EntriesBehind) ?? member.EntriesBehind;
        if (behind > 0)
        {
            string seen = $"{member.Name} is behind by {behind} {(behind == 1 ? "entry" : "entries")} or more.";
            bool isCopying = member.Facts?.Copy is not null || member.Role is "learner" or "joining";
            yield return Checks.MemberLags.Warning(isCopying ? seen + " It is copying data." : seen, member.Name);
        }
        else if (cluster.IsMissing(member) && member.Facts is not { NoQuorum: true })
        {
            yield return Checks.MemberLags.Warning(
                $"The leader cannot count on the vote of {member.Name}.",
                member.Name
            );
        }
    }
}
