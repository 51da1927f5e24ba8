using System.Globalization;
using System.Numerics;

namespace Loom.Raft.Options;

/// <summary>Values of options for readers.</summary>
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

    /// <summary>Whole and half MiB also by their name: "64 MiB (67108864)".</summary>
    public static string Bytes<T>(T value)
        where T : IBinaryInteger<T>
    {
        long bytes = long.CreateChecked(value);
        return bytes >= 1 << 20 && bytes % (1 << 19) == 0
            ? string.Create(CultureInfo.InvariantCulture, $"{bytes / (double)(1 << 20)} MiB ({bytes})")
            : Count(value);
    }

    /// <summary>With one digit behind the point, in powers of 1024.</summary>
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

    /// <summary>In the largest unit that leaves a whole number: "10 min", "100 ms". One day is "24 h".</summary>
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
