using System.Collections.Immutable;
using System.Globalization;
using Loom.Platform;
using Loom.Raft.Options;

namespace Loom.Raft.Model;

/// <summary>
/// The settings of a configuration, as text by name (E13). This library acts on those that are named here. It only
/// keeps the others, for the state machine. Names and texts are in the log: never change their meaning.
/// </summary>
internal static class ClusterSettings
{
    public const string ReadLeases = "read-leases";
    public const string Goal = "placement-goal";
    public const string Level = "feature-level";
    public const string FailoverDelay = "autopilot-failover-delay";
    public const string RemovalDelay = "autopilot-removal-delay";
    public const string PreferredDatacenters = "preferred-datacenters";

    /// <summary>Keeps what follows the first comma in the value of <see cref="ReadLeases"/>. No user sets it by this name.</summary>
    public const string ReadLeaseScope = "read-lease-scope";

    /// <summary>The shortest duration of a read lease. A fifth of it is the pause of a clock that a lease survives.</summary>
    public const string ReadLeaseFloor = "read-lease-floor";

    public const string On = "on";
    public const string Off = "off";
    public const string Majority = "majority";
    public const string TwoDatacenters = "two-datacenters";

    // Each hello and each segment of the log carries all settings.
    public const int MaxCount = 32;
    public const int MaxLength = 1024;

    public static ImmutableSortedDictionary<string, string> None { get; } =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    /// <summary>A lease of this duration ends before the longest election timeout.</summary>
    public static TimeSpan LongestReadLease => RaftOptionTable.ElectionTimeout.Most!.Value;

    /// <summary>The value of a setting; null: the cluster has none, and each member goes by its own options.</summary>
    public static string? Setting(this Configuration configuration, string name) =>
        name switch
        {
            ReadLeases => JoinScope(DurationOrOff(configuration.ReadLeaseDuration), configuration.ReadLeaseScope),
            Goal => Text(configuration.Goal),
            Level => Text(configuration.FeatureLevel),
            _ => configuration.Settings.GetValueOrDefault(name),
        };

    /// <summary>The configuration with this value; null: a configuration cannot hold it.</summary>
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

    /// <summary>Returns the configuration with such read leases, or null if a configuration cannot hold these values.</summary>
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

    /// <summary>Splits a value of <see cref="ReadLeases"/> at its first comma: "2s,config/,flags/" has the head "2s".</summary>
    public static (string Head, string Scope) SplitScope(string value) =>
        value.Split(',', 2) is [var head, var scope] ? (head, scope) : (value, "");

    /// <summary>The reverse of <see cref="SplitScope"/>.</summary>
    public static string JoinScope(string head, string scope) => scope.Length == 0 ? head : $"{head},{scope}";

    /// <summary>Zero: the autopilot is off.</summary>
    public static TimeSpan FailoverDelayOf(Configuration configuration, TimeSpan own) =>
        Duration(configuration.Setting(FailoverDelay)) ?? own;

    /// <summary>Returns zero if leases may be as short as the links allow.</summary>
    public static TimeSpan ReadLeaseFloorOf(Configuration configuration) =>
        Duration(configuration.Setting(ReadLeaseFloor)) ?? TimeSpan.Zero;

    /// <summary>Zero: no standby is removed.</summary>
    public static TimeSpan RemovalDelayOf(Configuration configuration, TimeSpan own) =>
        Duration(configuration.Setting(RemovalDelay)) ?? own;

    public static IReadOnlyList<string> PreferredDatacentersOf(
        Configuration configuration,
        IReadOnlyList<string> own
    ) => configuration.Setting(PreferredDatacenters) is { } text ? Names(text) : own;

    public static string Text(PlacementGoal goal) => goal == PlacementGoal.TwoDatacenters ? TwoDatacenters : Majority;

    public static string Text(int level) => level.ToString(CultureInfo.InvariantCulture);

    /// <summary>Null: the text is no feature level that this process speaks.</summary>
    public static int? SpokenLevel(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int level)
        && level >= FeatureLevel.First
        && level <= FeatureLevel.Newest
            ? level
            : null;

    public static string DurationOrOff(TimeSpan value) => value == TimeSpan.Zero ? Off : GoDuration.Write(value);

    /// <summary>Zero for <see cref="Off"/>; null: the text is no duration.</summary>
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
