using System.Globalization;
using Loom.Platform;
using Loom.Raft.Options;

namespace Loom.Store.Model;

/// <summary>The quota and the history as text. Users write it, and the log keeps it: never change its meaning.</summary>
internal static class SettingText
{
    public const string NoQuota = "none";
    public const string AllHistory = "all";

    private const string Revisions = "-revisions";

    private const int MaxQuoted = 40;

    // A hundred years: beyond it is a mistake.
    private const double LongestMilliseconds = 100 * 365.0 * 24 * 3_600_000;

    private static readonly (string Name, int Shift)[] Units =
    [
        ("TiB", 40),
        ("GiB", 30),
        ("MiB", 20),
        ("KiB", 10),
        ("", 0),
    ];

    /// <param name="bytes">0: no limit.</param>
    public static string Quota(long bytes)
    {
        (string unit, int shift) = Units.First(unit => bytes % (1L << unit.Shift) == 0);
        return bytes == 0 ? NoQuota : OptionText.Count(bytes >> shift) + unit;
    }

    /// <summary>Bytes, and 0 for no limit; null: the text is no quota.</summary>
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

    /// <summary>Zero and 0: all history is kept.</summary>
    public static string History((TimeSpan Period, long Revisions) kept) =>
        kept.Revisions > 0 ? OptionText.Count(kept.Revisions) + Revisions
        : kept.Period > TimeSpan.Zero ? GoDuration.Write(kept.Period)
        : AllHistory;

    /// <summary>Null: the text is no amount of history.</summary>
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

    /// <summary>A caller's text for an error. The error travels in a header, which clients limit.</summary>
    public static string Quoted(string text) => text.Length > MaxQuoted ? $"'{text[..MaxQuoted]}...'" : $"'{text}'";

    private static long? Positive(string digits) =>
        long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out long number) && number > 0
            ? number
            : null;
}
