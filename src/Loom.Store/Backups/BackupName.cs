using System.Globalization;
using System.Text.RegularExpressions;

namespace Loom.Store.Backups;

/// <summary>
/// The name of a scheduled backup: <c>loom-MEMBER-CLUSTER-TIME-rREVISION.backup</c>. It says whose file it is, so
/// members and clusters can share a folder.
/// </summary>
/// <param name="Member">The name of the member.</param>
/// <param name="Cluster">The id of its cluster.</param>
/// <param name="Time">When the backup began. The name keeps whole seconds, in UTC.</param>
/// <param name="Revision">The revision of the state.</param>
internal sealed partial record BackupName(string Member, ulong Cluster, DateTimeOffset Time, long Revision)
{
    private const string TimeFormat = "yyyyMMdd'T'HHmmss'Z'";

    /// <summary>Null: no member writes exactly this name.</summary>
    public static BackupName? Parse(string name)
    {
        CultureInfo invariant = CultureInfo.InvariantCulture;
        if (
            Pattern().Match(name) is not { Success: true, Groups: var parts }
            || !long.TryParse(parts["revision"].Value, invariant, out long revision)
            || !DateTimeOffset.TryParseExact(
                parts["time"].Value,
                TimeFormat,
                invariant,
                DateTimeStyles.AssumeUniversal,
                out DateTimeOffset time
            )
        )
        {
            return null;
        }

        ulong cluster = ulong.Parse(parts["cluster"].Value, NumberStyles.HexNumber, invariant);
        BackupName parsed = new(Uri.UnescapeDataString(parts["member"].Value), cluster, time, revision);
        return parsed.ToString() == name ? parsed : null;
    }

    public override string ToString() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"loom-{Uri.EscapeDataString(Member)}-{Cluster:x16}-{Time.UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture)}-r{Revision}.backup"
        );

    [GeneratedRegex(
        @"^loom-(?<member>.+)-(?<cluster>[0-9a-f]{16})-(?<time>[0-9]{8}T[0-9]{6}Z)-r(?<revision>[0-9]+)\.backup$"
    )]
    private static partial Regex Pattern();
}
