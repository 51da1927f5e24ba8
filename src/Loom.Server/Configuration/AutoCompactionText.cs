using System.Globalization;
using Loom.Platform;
using Loom.Store.Model;

namespace Loom.Server.Configuration;

/// <summary>
/// Parses etcd's two flags for automatic compaction. A bare number means hours in the mode "periodic", and revisions in
/// the mode "revision". In both modes, 0 turns automatic compaction off.
/// </summary>
internal static class AutoCompactionText
{
    public const string Mode = "auto-compaction-mode";
    public const string Retention = "auto-compaction-retention";

    // A hundred years. A longer retention is surely a mistake.
    private const double LongestMilliseconds = 100 * 365.0 * 24 * 3_600_000;

    public static (TimeSpan Period, long Revisions) Parse(SettingSources sources)
    {
        string mode = sources.Text(Mode),
            text = sources.Text(Retention);
        bool isNumber = long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number);
        switch (mode)
        {
            case "periodic":
                TimeSpan? period =
                    isNumber && number <= LongestMilliseconds / 3_600_000 ? TimeSpan.FromHours(number)
                    : isNumber ? null
                    : GoDuration.Parse(text, LongestMilliseconds);
                return period is { } given && !StoreOptionTable.AutoCompactionPeriod.IsTooSmall(given)
                    ? (given, 0)
                    : throw sources.Bad(
                        Retention,
                        text,
                        "a number of hours, or a duration of at least a second such as 30m"
                    );
            case "revision" when !sources.IsGiven(Retention):
                return (StoreOptionTable.AutoCompactionPeriod.Default, 0);
            case "revision":
                // etcd takes a duration here, too, and reads its nanoseconds as revisions. No operator means that, so
                // it is refused.
                return isNumber
                    ? (TimeSpan.Zero, number)
                    : throw sources.Bad(Retention, text, "a number of revisions (the mode is revision)");
            default:
                throw sources.Bad(Mode, mode, "periodic or revision");
        }
    }
}
