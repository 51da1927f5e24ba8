using System.Collections.Immutable;
using System.Globalization;
using Loom.Platform;
using Loom.Raft.Options;

namespace Loom.Raft.Model;

/// <summary>
/// Names, reads and changes the cluster-wide settings, which a configuration holds as text by name (rule E13).
/// </summary>
/// <remarks>
/// This library acts only on the settings that are named here. It stores all others for the state machine. The names
/// and their values are written to the log, so their meaning must never change.
/// </remarks>
internal static class ClusterSettings
{
    public const string ReadLeases = "read-leases";
    public const string Goal = "placement-goal";
    public const string Level = "feature-level";
    public const string FailoverDelay = "autopilot-failover-delay";
    public const string RemovalDelay = "autopilot-removal-delay";
    public const string PreferredDatacenters = "preferred-datacenters";

    /// <summary>
    /// The setting that stores what read leases cover, which is the text after the first comma in the value of
    /// <see cref="ReadLeases"/>. Users never set it by this name.
    /// </summary>
    public const string ReadLeaseScope = "read-lease-scope";

    /// <summary>
    /// The setting for the shortest duration of a read lease. A lease stays safe if a clock pauses for a fifth of this
    /// duration.
    /// </summary>
    public const string ReadLeaseFloor = "read-lease-floor";

    public const string On = "on";
    public const string Off = "off";
    public const string Majority = "majority";
    public const string TwoDatacenters = "two-datacenters";

    // The settings are bounded, because each handshake and each segment of the log carries all of them.
    public const int MaxCount = 32;
    public const int MaxLength = 1024;

    public static ImmutableSortedDictionary<string, string> None { get; } =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    /// <summary>
    /// The upper bound for the duration of a read lease. A lease of this duration ends before the longest allowed
    /// election timeout.
    /// </summary>
    public static TimeSpan LongestReadLease => RaftOptionTable.ElectionTimeout.Most!.Value;

    /// <summary>
    /// Returns the value of a setting, or null if the cluster has none. In that case each member uses its own options.
    /// </summary>
    public static string? Setting(this Configuration configuration, string name) =>
        name switch
        {
            ReadLeases => JoinScope(DurationOrOff(configuration.ReadLeaseDuration), configuration.ReadLeaseScope),
            Goal => Text(configuration.Goal),
            Level => Text(configuration.FeatureLevel),
            _ => configuration.Settings.GetValueOrDefault(name),
        };

    /// <summary>
    /// Returns a copy of the configuration in which the setting has this value, or null if the value is invalid or
    /// exceeds a limit.
    /// </summary>
    public static Configuration? WithSetting(this Configuration configuration, string name, string value) =>
        (name, value) switch
        {
            (Goal, Majority) => configuration with { Goal = PlacementGoal.Majority },
            (Goal, TwoDatacenters) => configuration with { Goal = PlacementGoal.TwoDatacenters },
            (Goal, _) => null,
            (Level, _) => SpokenLevel(value) is { } level ? configuration with { FeatureLevel = level } : null,
            (ReadLeases, _) => SplitScope(value) is var (head, scope) && Duration(head) is { } duration
                ? configuration.WithReadLeases(duration, scope)
                : null,
            _ => Math.Max(name.Length, value.Length) <= MaxLength
            && configuration.Settings.SetItem(name, value) is { Count: <= MaxCount } settings
                ? configuration with
                {
                    Settings = settings,
                }
                : null,
        };

    /// <summary>
    /// Returns the configuration with such read leases, or null if a configuration cannot hold these values.
    /// </summary>
    /// <param name="configuration">The present configuration.</param>
    /// <param name="duration">The longest duration of a lease. Zero turns leases off.</param>
    /// <param name="scope">What the leases cover. An empty text stands for the whole state.</param>
    public static Configuration? WithReadLeases(this Configuration configuration, TimeSpan duration, string scope)
    {
        if (duration > LongestReadLease)
        {
            return null;
        }

        Configuration whole = configuration with
        {
            ReadLeaseDuration = TimeSpan.FromMilliseconds((long)duration.TotalMilliseconds),
            Settings = configuration.Settings.Remove(ReadLeaseScope),
        };
        return scope.Length == 0 ? whole : whole.WithSetting(ReadLeaseScope, scope);
    }

    /// <summary>
    /// Splits a value of <see cref="ReadLeases"/> at its first comma: "2s,config/,flags/" has the head "2s".
    /// </summary>
    public static (string Head, string Scope) SplitScope(string value) =>
        value.Split(',', 2) is [var head, var scope] ? (head, scope) : (value, "");

    /// <summary>
    /// Joins a duration and a scope into a value of <see cref="ReadLeases"/>. It reverses <see cref="SplitScope"/>.
    /// </summary>
    public static string JoinScope(string head, string scope) => scope.Length == 0 ? head : $"{head},{scope}";

    /// <summary>
    /// Returns how long a voter must have failed before the autopilot moves its vote: the cluster's setting, or else
    /// this member's option <paramref name="own"/>. Zero means that the autopilot is off.
    /// </summary>
    public static TimeSpan FailoverDelayOf(Configuration configuration, TimeSpan own) =>
        Duration(configuration.Setting(FailoverDelay)) ?? own;

    /// <summary>
    /// Returns the shortest duration of a read lease, or zero if leases may be as short as the links allow.
    /// </summary>
    public static TimeSpan ReadLeaseFloorOf(Configuration configuration) =>
        Duration(configuration.Setting(ReadLeaseFloor)) ?? TimeSpan.Zero;

    /// <summary>
    /// Returns how long a standby must be silent before the autopilot removes it: the cluster's setting, or else this
    /// member's option <paramref name="own"/>. Zero means that no standby is removed.
    /// </summary>
    public static TimeSpan RemovalDelayOf(Configuration configuration, TimeSpan own) =>
        Duration(configuration.Setting(RemovalDelay)) ?? own;

    public static IReadOnlyList<string> PreferredDatacentersOf(
        Configuration configuration,
        IReadOnlyList<string> own
    ) => configuration.Setting(PreferredDatacenters) is { } text ? Names(text) : own;

    public static string Text(PlacementGoal goal) => goal == PlacementGoal.TwoDatacenters ? TwoDatacenters : Majority;

    public static string Text(int level) => level.ToString(CultureInfo.InvariantCulture);

    /// <summary>Parses a feature level. Returns null if the text is not a level that this process supports.</summary>
    public static int? SpokenLevel(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int level)
        && level >= FeatureLevel.First
        && level <= FeatureLevel.Newest
            ? level
            : null;

    public static string DurationOrOff(TimeSpan value) => value == TimeSpan.Zero ? Off : GoDuration.Write(value);

    /// <summary>
    /// Parses a duration such as "30s". Returns zero for <see cref="Off"/>, and null if the text is not a duration.
    /// </summary>
    public static TimeSpan? Duration(string? text) =>
        text switch
        {
            null => null,
            Off => TimeSpan.Zero,
            _ => GoDuration.Parse(text),
        };

    public static string[] Names(string text) =>
        text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
}
