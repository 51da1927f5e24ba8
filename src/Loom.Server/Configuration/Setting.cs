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

    /// <summary>A duration. As in etcd, a number without a unit means milliseconds.</summary>
    Milliseconds,

    /// <summary>A duration. As in etcd, a number without a unit means seconds.</summary>
    Seconds,

    /// <summary>A duration with a unit, in Go's format, such as "5s" or "2h".</summary>
    Duration,
}

/// <summary>What Loom does with a setting.</summary>
internal enum SettingUse
{
    /// <summary>The setting takes effect, and the help lists it.</summary>
    Works,

    /// <summary>The setting takes effect, but the help omits it, because it is for tests and the demo.</summary>
    Hidden,

    /// <summary>
    /// The setting is etcd's and has no meaning in Loom. It is accepted with a warning, so that unit files written for
    /// etcd still start.
    /// </summary>
    Ignored,

    /// <summary>
    /// The setting is etcd's, and ignoring it would break what the operator asked for, such as encryption or recovery.
    /// The node refuses to start unless the setting is off.
    /// </summary>
    Refused,
}

/// <summary>
/// Describes one setting of <c>loom serve</c>. One name serves as the flag, the variable (<c>LOOM_DATA_DIR</c>,
/// <c>ETCD_DATA_DIR</c>) and the key in the configuration file.
/// </summary>
/// <param name="Name">The name, as the flag without its dashes.</param>
/// <param name="Kind">What its text must be.</param>
/// <param name="Use">What Loom does with it.</param>
/// <param name="Default">Its default.</param>
/// <param name="Help">One line for the help. For a refused setting, it is the fix that the error names.</param>
internal sealed record Setting(string Name, SettingKind Kind, SettingUse Use, string Default, string Help)
{
    public string Variable { get; } = Name.Replace('-', '_').ToUpperInvariant();

    /// <summary>
    /// The numeric or duration option behind this setting, with its bounds. It is null for a text or a switch.
    /// </summary>
    public OptionEntry? Option { get; init; }

    /// <summary>The allowed range of numbers or durations, in words. It is empty if every value is allowed.</summary>
    public string Bounds { get; private init; } = "";

    /// <summary>Creates a text setting that takes its default and its help from the option.</summary>
    public static Setting Of(string name, TextOption option) =>
        new(name, SettingKind.Text, SettingUse.Works, option.Default, option.Help);

    /// <summary>
    /// Creates a numeric or duration setting that takes its default, its bounds and its help from the option.
    /// </summary>
    public static Setting Of<T>(string name, SettingKind kind, RangeOption<T> option)
        where T : struct, IComparable<T> =>
        new(name, kind, SettingUse.Works, Write(option.Default), option.Help)
        {
            Option = option,
            Bounds = option.BoundsIn(Write),
        };

    /// <summary>Formats a value as it would be written after a flag.</summary>
    public static string Write<T>(T value) =>
        value is TimeSpan duration
            ? GoDuration.Write(duration)
            : string.Create(CultureInfo.InvariantCulture, $"{value}");
}
