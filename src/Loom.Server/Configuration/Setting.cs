using System.Globalization;
using Loom.Platform;
using Loom.Raft.Options;

namespace Loom.Server.Configuration;

/// <summary>What the text of a setting must be.</summary>
internal enum SettingKind
{
    Text,
    Boolean,
    Integer,

    /// <summary>A number of bytes.</summary>
    Bytes,

    /// <summary>A duration; a number without a unit is milliseconds, as etcd's.</summary>
    Milliseconds,

    /// <summary>A duration; a number without a unit is seconds, as etcd's.</summary>
    Seconds,

    /// <summary>A duration with a unit, as Go's: "5s", "2h".</summary>
    Duration,
}

/// <summary>What Loom does with a setting.</summary>
internal enum SettingUse
{
    /// <summary>It works.</summary>
    Works,

    /// <summary>It works and is not shown in the help: for tests and the demo.</summary>
    Hidden,

    /// <summary>
    /// etcd's, without a meaning here: accepted with a warning, so that unit files written for etcd start.
    /// </summary>
    Ignored,

    /// <summary>
    /// etcd's, and ignoring it would break what the operator asked for (encryption, recovery): refused unless it is
    /// off.
    /// </summary>
    Refused,
}

/// <summary>
/// One setting of <c>loom serve</c>: the same name is the flag, the variable (LOOM_DATA_DIR, ETCD_DATA_DIR) and the key
/// in the file.
/// </summary>
/// <param name="Name">The name, as the flag without its dashes.</param>
/// <param name="Kind">What its text must be.</param>
/// <param name="Use">What Loom does with it.</param>
/// <param name="Default">Its default.</param>
/// <param name="Help">One line for the help; for a refused one the fix.</param>
internal sealed record Setting(string Name, SettingKind Kind, SettingUse Use, string Default, string Help)
{
    public string Variable { get; } = Name.Replace('-', '_').ToUpperInvariant();

    /// <summary>The number or duration that it sets, with its bounds; null: a text or a switch.</summary>
    public OptionEntry? Option { get; init; }

    /// <summary>Which numbers or durations are allowed; empty: all.</summary>
    public string Bounds { get; private init; } = "";

    /// <summary>A flag that sets a text: default and help are those of the option.</summary>
    public static Setting Of(string name, TextOption option) =>
        new(name, SettingKind.Text, SettingUse.Works, option.Default, option.Help);

    /// <summary>A flag that sets a number or a duration: default, bounds and help are those of the option.</summary>
    public static Setting Of<T>(string name, SettingKind kind, RangeOption<T> option)
        where T : struct, IComparable<T> =>
        new(name, kind, SettingUse.Works, Write(option.Default), option.Help)
        {
            Option = option,
            Bounds = option.BoundsIn(Write),
        };

    /// <summary>A value as a flag takes it.</summary>
    public static string Write<T>(T value) =>
        value is TimeSpan duration
            ? GoDuration.Write(duration)
            : string.Create(CultureInfo.InvariantCulture, $"{value}");
}
