using System.Globalization;
using Loom.Raft.Options;

namespace Loom.AspNetCore.Doctor;

/// <summary>Formats sizes, times and lists for the texts of findings.</summary>
internal static class Words
{
    public static string Size(long bytes) => OptionText.Size(bytes);

    public static string List(IEnumerable<string> names) => string.Join(", ", names.Order(StringComparer.Ordinal));

    /// <summary>Returns the text with one full stop at its end, or an empty string if there is no text.</summary>
    public static string Sentence(string? text) => string.IsNullOrEmpty(text) ? "" : text.TrimEnd('.') + ".";

    public static string Date(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);

    /// <summary>
    /// Formats a duration without its sign, in the largest unit that fits, such as "1.5 s" or "3 days". Minutes, hours
    /// and days are used from two of them on.
    /// </summary>
    public static string Time(double milliseconds)
    {
        (double unit, string name) = Math.Abs(milliseconds) switch
        {
            >= 2 * 86_400_000d => (86_400_000d, "days"),
            >= 2 * 3_600_000d => (3_600_000d, "h"),
            >= 2 * 60_000d => (60_000d, "min"),
            >= 1000 => (1000d, "s"),
            _ => (1d, "ms"),
        };
        return string.Create(CultureInfo.InvariantCulture, $"{Math.Abs(milliseconds) / unit:0.#} {name}");
    }

    public static string Count(long count, string noun) => $"{count} {noun}{(count == 1 ? "" : "s")}";
}
