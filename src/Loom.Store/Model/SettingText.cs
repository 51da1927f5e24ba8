using System.Globalization;
using Loom.Platform;
using Loom.Raft.Options;

namespace Loom.Store.Model;

/// <summary>
/// Parses and formats the values of the settings "quota" and "history". Users write these texts and the log stores
/// them, so their meaning must never change.
/// </summary>
internal static class SettingText
{
    public const string NoQuota = "none";
    public const string AllHistory = "all";

    private const string Revisions = "-revisions";

    private const int MaxQuoted = 40;

    // A hundred years. A longer period can only be a mistake.
    private const double LongestMilliseconds = 100 * 365.0 * 24 * 3_600_000;

    private static readonly (string Name, int Shift)[] Units =
    [
        ("TiB", 40),
        ("GiB", 30),
        ("MiB", 20),
        ("KiB", 10),
        ("", 0),
    ];

    /// <summary>
    /// Formats a quota in the largest unit that divides it, such as "8GiB". A quota of 0 becomes "none".
    /// </summary>
    public static string Quota(long bytes)
    {
        (string unit, int shift) = Units.First(unit => bytes % (1L << unit.Shift) == 0);
        return bytes == 0 ? NoQuota : OptionText.Count(bytes >> shift) + unit;
    }

    /// <summary>Returns the quota in bytes, 0 for no limit, or null if the text is not a valid quota.</summary>
    public static long? ParseQuota(string? text)
    {
        if (text is null or NoQuota)
        {
            return text is null ? null : 0;
        }

        (string unit, int shift) = Units.First(unit => text.EndsWith(unit.Name, StringComparison.Ordinal));
        return Positive(text[..^unit.Length]) is { } number && number <= long.MaxValue >> shift
            ? number << shift
            : null;
    }

    /// <summary>
    /// Formats how much history is kept, such as "10000-revisions". If both the period and the count are zero, the text
    /// is "all".
    /// </summary>
    public static string History((TimeSpan Period, long Revisions) kept) =>
        kept.Revisions > 0 ? OptionText.Count(kept.Revisions) + Revisions
        : kept.Period > TimeSpan.Zero ? GoDuration.Write(kept.Period)
        : AllHistory;

    /// <summary>
    /// Returns the period or the number of revisions for which history is kept, or null if the text is not valid. Both
    /// are zero for "all".
    /// </summary>
    public static (TimeSpan Period, long Revisions)? ParseHistory(string? text)
    {
        if (text is null or AllHistory)
        {
            return text is null ? null : (TimeSpan.Zero, 0);
        }

        if (text.EndsWith(Revisions, StringComparison.Ordinal))
        {
            return Positive(text[..^Revisions.Length]) is { } count ? (TimeSpan.Zero, count) : null;
        }

        TimeSpan? period = GoDuration.Parse(text, LongestMilliseconds);
        return period >= StoreOptionTable.AutoCompactionPeriod.Least ? (period.Value, 0) : null;
    }

    /// <summary>
    /// Quotes a caller's text for an error message. It shortens a long text, because the error travels in a header
    /// whose size clients limit.
    /// </summary>
    public static string Quoted(string text) => text.Length > MaxQuoted ? $"'{text[..MaxQuoted]}...'" : $"'{text}'";

    private static long? Positive(string digits) =>
        long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out long number) && number > 0
            ? number
            : null;
}
