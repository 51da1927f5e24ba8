using System.Globalization;
using System.Text.RegularExpressions;

namespace Loom.Store.Backups;

/// <summary>
/// The file name of a scheduled backup: <c>loom-MEMBER-CLUSTER-TIME-kKEYS-rREVISION.backup</c>. It names the file's
/// member, so that members can share a folder. It also lets a listing describe the backup without its encryption key.
/// </summary>
/// <param name="Member">The name of the member that took the backup.</param>
/// <param name="Cluster">The id of the member's cluster.</param>
/// <param name="Time">When the backup started. The name keeps whole seconds, in UTC.</param>
/// <param name="Revision">The revision of the state in the backup.</param>
/// <param name="Keys">The number of keys that exist in that state.</param>
internal sealed partial record BackupName(string Member, ulong Cluster, DateTimeOffset Time, long Revision, long Keys)
{
    private const string TimeFormat = "yyyyMMdd'T'HHmmss'Z'";

    /// <summary>Parses a file name. Returns null unless a member would write exactly this name.</summary>
    public static BackupName? Parse(string name)
    {
        CultureInfo invariant = CultureInfo.InvariantCulture;
        if (
            Pattern().Match(name) is not { Success: true, Groups: var parts }
            || !long.TryParse(parts["revision"].Value, invariant, out long revision)
            || !long.TryParse(parts["keys"].Value, invariant, out long keys)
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
        BackupName parsed = new(Uri.UnescapeDataString(parts["member"].Value), cluster, time, revision, keys);
        return parsed.ToString() == name ? parsed : null;
    }

    public override string ToString() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"loom-{Uri.EscapeDataString(Member)}-{Cluster:x16}-{Time.UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture)}-k{Keys}-r{Revision}.backup"
        );

    [GeneratedRegex(
        @"^loom-(?<member>.+)-(?<cluster>[0-9a-f]{16})-(?<time>[0-9]{8}T[0-9]{6}Z)-k(?<keys>[0-9]+)-r(?<revision>[0-9]+)\.backup$"
    )]
    private static partial Regex Pattern();
}
