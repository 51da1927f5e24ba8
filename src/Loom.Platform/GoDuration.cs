using System.Globalization;

namespace Loom.Platform;

/// <summary>
/// Parses and formats durations in Go's syntax, such as "100ms", "1m30s" and "2h". Days ("30d") are parsed too, but
/// never written, because Go does not know them.
/// </summary>
internal static class GoDuration
{
    private static readonly string[] Units = ["h", "m", "s", "ms"];

    /// <summary>
    /// Parses a duration. Returns null if the text is not a duration, or is longer than <paramref name="longest"/>
    /// milliseconds. The default limit is the longest time that timers accept.
    /// </summary>
    public static TimeSpan? Parse(string text, double longest = int.MaxValue)
    {
        if (text == "0")
        {
            return TimeSpan.Zero;
        }

        double milliseconds = 0;
        int at = 0;
        while (at < text.Length)
        {
            int number = at;
            while (at < text.Length && (char.IsAsciiDigit(text[at]) || text[at] == '.'))
            {
                at++;
            }

            int unit = at;
            while (at < text.Length && char.IsAsciiLetterLower(text[at]))
            {
                at++;
            }

            if (
                !double.TryParse(
                    text[number..unit],
                    NumberStyles.AllowDecimalPoint,
                    CultureInfo.InvariantCulture,
                    out double value
                ) || Unit(text[unit..at]) is not { } factor
            )
            {
                return null;
            }

            milliseconds += value * factor;
        }

        return text.Length > 0 && milliseconds <= longest ? TimeSpan.FromMilliseconds(milliseconds) : null;
    }

    /// <summary>Formats a duration in the largest unit that gives a whole number, such as "10m" or "100ms".</summary>
    public static string Write(TimeSpan value)
    {
        double milliseconds = value.TotalMilliseconds;
        string unit =
            milliseconds == 0 ? "" : Units.First(each => milliseconds % Unit(each)!.Value == 0 || each == "ms");
        return string.Create(CultureInfo.InvariantCulture, $"{milliseconds / (Unit(unit) ?? 1)}{unit}");
    }

    private static double? Unit(string unit) =>
        unit switch
        {
            "ns" => 1e-6,
            "us" => 1e-3,
            "ms" => 1,
            "s" => 1000,
            "m" => 60_000,
            "h" => 3_600_000,
            "d" => 86_400_000,
            _ => null,
        };
}
