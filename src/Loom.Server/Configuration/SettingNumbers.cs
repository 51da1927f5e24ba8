using System.Globalization;
using System.Numerics;
using Loom.Platform;
using Loom.Raft.Options;

namespace Loom.Server.Configuration;

/// <summary>Reads settings that are numbers or durations. Their bounds are those of <see cref="Setting.Option"/>.</summary>
internal static class SettingNumbers
{
    /// <summary>Of a setting that is a number.</summary>
    public static T Number<T>(this SettingSources sources, string name)
        where T : struct, IBinaryInteger<T>
    {
        Setting setting = SettingTable.Find(name)!;
        string text = sources.Text(name);
        if (!long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number))
        {
            throw sources.Bad(name, text, setting.Kind == SettingKind.Bytes ? "a number of bytes" : "a whole number");
        }

        // etcd's default for streams is beyond our numbers and means "no limit", as our largest number does.
        T value = T.CreateSaturating(number);
        RangeOption<T> option = (RangeOption<T>)setting.Option!;

        // A unit file may raise the operations of a transaction further than we do: the node starts with its own limit
        // and says so. The size of a request is not cut in silence like that: an application that was promised larger
        // values would find out by lost writes.
        if (name == "max-txn-ops" && option.IsTooLarge(value))
        {
            sources.Warn($"--{name} is {text}{sources.Origin(name)}; the limit here is {option.Most}, which is used");
            return option.Most!.Value;
        }

        return Within(sources, name, text, option, value);
    }

    /// <summary>Of a setting that is a duration.</summary>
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
