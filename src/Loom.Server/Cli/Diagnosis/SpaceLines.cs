using System.Globalization;
using Loom.Raft.Options;
using Loom.Store.Inspection;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>
/// What <c>loom status</c> says of space: for people one line of how much there is; then, for all, one per alarm and
/// per member that refuses puts, each with what to do.
/// </summary>
internal static class SpaceLines
{
    /// <param name="newest">The view of the member that knows most.</param>
    /// <param name="members">Each member's own view.</param>
    /// <param name="withSizes">For people.</param>
    public static IEnumerable<string> Of(MemberReport newest, IReadOnlyList<MemberReport> members, bool withSizes)
    {
        if (withSizes)
        {
            yield return Sizes(newest, members);
        }

        foreach (ClusterAlarm alarm in newest.Alarms)
        {
            string whose = newest.Members.FirstOrDefault(m => m.Id == alarm.MemberId)?.Name
                ?? alarm.MemberId.ToString("x", CultureInfo.InvariantCulture);
            yield return $"alarm {alarm.Kind} of {whose}: {Meaning(alarm)}";
        }

        foreach (
            MemberReport own in members
                .Where(m => m.SpaceRefusal is not null)
                .OrderBy(m => m.Name, StringComparer.Ordinal)
        )
        {
            yield return $"{own.Name} refuses puts: {own.SpaceRefusal}";
        }
    }

    private static string Sizes(MemberReport newest, IReadOnlyList<MemberReport> members)
    {
        string quota = newest.QuotaBytes > 0 ? $" of {OptionText.Size(newest.QuotaBytes)}" : ", no quota";
        string[] disks =
        [
            .. members
                .Where(m => m.DiskFreeBytes >= 0)
                .OrderBy(m => m.Name, StringComparer.Ordinal)
                .Select(m => $"{m.Name} {OptionText.Size(m.DiskFreeBytes)}"),
        ];
        return $"state {OptionText.Size(newest.SizeInUseBytes)}{quota}{(disks.Length > 0 ? "; free disk: " + string.Join(", ", disks) : "")}";
    }

    private static string Meaning(ClusterAlarm alarm) =>
        alarm.Kind switch
        {
            "NOSPACE" when !alarm.Automatic =>
                "puts are refused. A call raised it, and it stays until: loom alarm disarm",
            "NOSPACE" => "puts are refused. Delete keys, or raise the quota: loom config set quota SIZE",
            "CORRUPT" => "every write is refused; see what to do with: loom explain LOOM1024",
            "LOWDISK" => "its disk is nearly full; free space there",
            "LOSTWRITES" =>
                "its directory holds acknowledged writes that the cluster has lost; keep it, and see: loom explain writes-lost",
            _ => "unknown to this version of loom",
        };
}
