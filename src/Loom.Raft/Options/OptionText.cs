using System.Globalization;
using System.Numerics;

namespace Loom.Raft.Options;

/// <summary>Formats the values of options for messages, help texts and documentation.</summary>
internal static class OptionText
{
    private static readonly (TimeSpan Unit, string Name)[] Units =
    [
        (TimeSpan.FromDays(1), "days"),
        (TimeSpan.FromHours(1), "h"),
        (TimeSpan.FromMinutes(1), "min"),
        (TimeSpan.FromSeconds(1), "s"),
    ];

    public static string Count<T>(T value)
        where T : IBinaryInteger<T> => value.ToString(null, CultureInfo.InvariantCulture);

    /// <summary>
    /// Formats an exact number of bytes. From 1 MiB on, multiples of half a MiB are also shown in MiB, as in "64 MiB
    /// (67108864)".
    /// </summary>
    public static string Bytes<T>(T value)
        where T : IBinaryInteger<T>
    {
        long bytes = long.CreateChecked(value);
        return bytes >= 1 << 20 && bytes % (1 << 19) == 0
            ? string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 20)} MiB ({bytes})")
            : Count(value);
    }

    /// <summary>Formats a size in the largest fitting unit from B to TiB, rounded to one decimal place.</summary>
    public static string Size(long bytes)
    {
        string[] units = ["B", "KiB", "MiB", "GiB", "TiB"];
        double size = bytes;
        int unit = 0;
        for (; size >= 1024 && unit < units.Length - 1; unit++)
        {
            size /= 1024;
        }

        return string.Create(CultureInfo.InvariantCulture, $"{size:0.#} {units[unit]}");
    }

    /// <summary>
    /// Formats a duration in the largest unit that gives a whole number, such as "10 min" or "100 ms". One day is "24
    /// h".
    /// </summary>
    public static string Duration(TimeSpan value)
    {
        if (value == TimeSpan.Zero)
        {
            return "0";
        }

        (TimeSpan unit, string name) = Units.FirstOrDefault(
            each => value.Ticks % each.Unit.Ticks == 0 && (value, each.Name) is not ({ TotalDays: 1 }, "days"),
            (Unit: TimeSpan.FromMilliseconds(1), Name: "ms")
        );
        return string.Create(CultureInfo.InvariantCulture, $"{value / unit} {name}");
    }
}
