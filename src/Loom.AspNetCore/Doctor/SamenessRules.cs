using Loom.Store.Inspection;
using Loom.Store.Model;

namespace Loom.AspNetCore.Doctor;

/// <summary>
/// Finds differences in what should be the same on all members, which is the version and some settings. It also notes
/// when the feature level can be raised.
/// </summary>
internal static class SamenessRules
{
    public static IEnumerable<Finding> Of(ClusterView cluster) =>
        [.. Versions(cluster), .. Level(cluster), .. Settings(cluster)];

    private static IEnumerable<Finding> Level(ClusterView cluster)
    {
        MemberReport[] reports = [.. cluster.Examined.Select(one => one.Facts)];
        return LevelAdvice.Possible(reports) is { } level
            ? [Checks.LevelCanRise.Note(LevelAdvice.Describe(level, reports))]
            : [];
    }

    private static IEnumerable<Finding> Versions(ClusterView cluster)
    {
        // A member that could not be examined shows its version only by its protocol.
        string? differing = Differing(cluster.Examined.Select(one => (one.Name, (string?)one.Facts.Version)))
            ?? Differing(
                cluster.Members.Select(member =>
                    (
                        member.Name,
                        cluster.Examined.Max(one => one.LinkTo(member)?.ProtocolVersion) is > 0 and int version
                            ? $"protocol {version}"
                            : null
                    )
                )
            );
        return differing is null ? [] : [Checks.VersionsDiffer.Warning($"The members run {differing}.")];
    }

    private static IEnumerable<Finding> Settings(ClusterView cluster)
    {
        foreach (OptionRow row in StoreOptionTable.All.Where(row => row.Has(OptionTraits.Alike)))
        {
            string option = row.Entry.Name;
            if (
                Differing(cluster.Examined.Select(one => (one.Name, one.Root.Settings.GetValueOrDefault(option)))) is
                { } values
            )
            {
                yield return Checks.SettingsDiffer.Warning($"--{row.Flag} (LoomOptions.{option}) is {values}.");
            }
        }

        // A node adds room for its own encoding to this option. So only the flags of nodes can be compared.
        if (
            Differing(
                cluster.Members.Select(one =>
                    (one.Name, one.Facts?.Root?.Port?.Settings.GetValueOrDefault("max-request-bytes"))
                )
            ) is
            { } sizes
        )
        {
            yield return Checks.SettingsDiffer.Warning($"--max-request-bytes is {sizes}.");
        }
    }

    /// <summary>
    /// Describes which members have which value, such as "1 s on a, b; 2 s on c". Returns null if all known values are
    /// equal.
    /// </summary>
    private static string? Differing(IEnumerable<(string Member, string? Value)> values)
    {
        string[] groups =
        [
            .. values
                .Where(one => one.Value is not null)
                .GroupBy(one => one.Value, one => one.Member)
                .OrderByDescending(same => same.Count())
                .Select(same => $"{(same.Key is "" ? "empty" : same.Key)} on {Words.List(same)}"),
        ];
        return groups.Length > 1 ? string.Join("; ", groups) : null;
    }
}
