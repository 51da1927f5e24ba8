using System.Globalization;
using System.Numerics;
using Loom.Platform;
using Loom.Raft.Options;

namespace Loom.Server.Configuration;

/// <summary>
/// Parses the settings that are numbers or durations, and checks them against the bounds of their
/// <see cref="Setting.Option"/>.
/// </summary>
internal static class SettingNumbers
{
    /// <summary>Parses a setting that is a whole number, and checks its bounds.</summary>
    public static T Number<T>(this SettingSources sources, string name)
        where T : struct, IBinaryInteger<T>
    {
        Setting setting = SettingTable.Find(name)!;
        string text = sources.Text(name);
        if (!long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number))
        {
            throw sources.Bad(name, text, setting.Kind == SettingKind.Bytes ? "a number of bytes" : "a whole number");
        }

        // etcd's default for streams does not fit into an int. It means "no limit", as our largest number does, so we
        // saturate.
        T value = T.CreateSaturating(number);
        RangeOption<T> option = (RangeOption<T>)setting.Option!;

        // A unit file for etcd may allow more operations in a transaction than Loom does. The node then starts with its
        // own limit, and warns. We do not lower the size of a request like that, because an application that was
        // promised larger values would find out only when its writes fail.
        if (name == "max-txn-ops" && option.IsTooLarge(value))
        {
            sources.Warn($"--{name} is {text}{sources.Origin(name)}; the limit here is {option.Most}, which is used");
            return option.Most!.Value;
        }

        return Within(sources, name, text, option, value);
    }

    /// <summary>Parses a setting that is a duration, and checks its bounds.</summary>
    public static TimeSpan Duration(this SettingSources sources, string name)
    {
        Setting setting = SettingTable.Find(name)!;
        RangeOption<TimeSpan> option = (RangeOption<TimeSpan>)setting.Option!;
        string text = sources.Text(name);
        (string unit, string units) = setting.Kind switch
        {
            SettingKind.Milliseconds => ("ms", "milliseconds, or a duration"),
            SettingKind.Seconds => ("s", "seconds, or a duration"),
            _ => ("", "a duration"),
        };
        TimeSpan? value = GoDuration.Parse(
            text.All(char.IsAsciiDigit) ? text + unit : text,
            option.Most is null ? int.MaxValue : TimeSpan.MaxValue.TotalMilliseconds / 2
        );
        return value is { } duration
            ? Within(sources, name, text, option, duration)
            : throw sources.Bad(name, text, $"{units} such as {Setting.Write(option.Default)}");
    }

    private static T Within<T>(SettingSources sources, string name, string text, RangeOption<T> option, T value)
        where T : struct, IComparable<T> =>
        option.IsTooSmall(value)
            ? throw sources.Bad(
                name,
                text,
                $"at least {Setting.Write(option.Least)}, such as {Setting.Write(option.Default)}"
            )
        : option.IsTooLarge(value)
            ? throw sources.Bad(
                name,
                text,
                $"at most {Setting.Write(option.Most)}, such as {Setting.Write(option.Default)}"
            )
        : value;
}
