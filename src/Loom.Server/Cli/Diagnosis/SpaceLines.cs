using System.Globalization;
using Loom.Raft.Options;
using Loom.Store.Inspection;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>
/// Builds the lines about space in <c>loom status</c>. A table for people gets one line of sizes. Then there is one
/// line for each alarm and for each member that refuses puts, with what to do.
/// </summary>
internal static class SpaceLines
{
    /// <summary>
    /// Returns the lines about space that <c>loom status</c> prints: the sizes, each alarm, and each member that
    /// refuses puts.
    /// </summary>
    /// <param name="newest">The report of the most up-to-date member.</param>
    /// <param name="members">Each member's own report.</param>
    /// <param name="withSizes">Whether to start with the line of sizes, which is for people.</param>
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
