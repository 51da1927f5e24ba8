using System.Globalization;
using Loom.Raft.Options;

namespace Loom.AspNetCore.Doctor;

/// <summary>Figures and lists as findings write them.</summary>
internal static class Words
{
    public static string Size(long bytes) => OptionText.Size(bytes);

    public static string List(IEnumerable<string> names) => string.Join(", ", names.Order(StringComparer.Ordinal));

    /// <summary>With a point at its end; empty for null.</summary>
    public static string Sentence(string? text) => string.IsNullOrEmpty(text) ? "" : text.TrimEnd('.') + ".";

    public static string Date(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);

    /// <summary>In the largest unit of which it has two, and without its sign.</summary>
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
