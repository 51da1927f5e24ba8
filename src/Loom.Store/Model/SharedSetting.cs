using Loom.Core.Model;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Raft.Options;

namespace Loom.Store.Model;

/// <summary>
/// Describes one setting that all members of a cluster share (rule E13). <see cref="All"/> is the only list of these
/// settings.
/// </summary>
/// <remarks>
/// The members' options give a setting only its first value. After that, the value is stored in the replicated
/// configuration and overrules the options. Where the configuration lacks a setting, each member uses its own options.
/// </remarks>
/// <param name="Name">The name of the setting, both in the log and for users.</param>
/// <param name="Source">The flags and the options that give the first value, separated by commas.</param>
/// <param name="Values">The description of the allowed values, for users.</param>
/// <param name="Own">Returns the value that a member's options give the setting.</param>
/// <param name="Parse">Returns the canonical form of a user's value, or null if the value is not allowed.</param>
internal sealed record SharedSetting(
    string Name,
    string Source,
    string Values,
    Func<LoomOptions, string> Own,
    Func<string, string?> Parse
)
{
    public static SharedSetting ReadLeases { get; } =
        new(
            ClusterSettings.ReadLeases,
            "--read-leases, --read-lease-prefixes, LoomOptions.ReadLeases, LoomOptions.ReadLeasePrefixes",
            ReadLeaseText.Values,
            ReadLeaseText.Of,
            ReadLeaseText.Parse
        );

    /// <summary>
    /// The setting for the shortest duration of a read lease. It has no option, because few clusters need it.
    /// </summary>
    public static SharedSetting ReadLeaseFloor { get; } =
        new(
            ClusterSettings.ReadLeaseFloor,
            "",
            "off, or the shortest duration of a read lease, such as 1s",
            _ => ClusterSettings.Off,
            text =>
                ClusterSettings.Duration(text) is { } floor && floor <= ClusterSettings.LongestReadLease
                    ? ClusterSettings.DurationOrOff(floor)
                    : null
        );

    public static SharedSetting Goal { get; } =
        new(
            ClusterSettings.Goal,
            "--placement-goal, LoomOptions.PlacementGoal",
            "majority or two-datacenters",
            options => ClusterSettings.Text(options.PlacementGoal),
            text => text is ClusterSettings.Majority or ClusterSettings.TwoDatacenters ? text : null
        );

    public static SharedSetting Quota { get; } =
        new(
            "quota",
            "--quota-backend-bytes, LoomOptions.QuotaBytes",
            "none, or bytes such as 8GiB, 500MiB or 1000000",
            options => SettingText.Quota(options.EffectiveQuotaBytes),
            text => SettingText.ParseQuota(text) is { } bytes ? SettingText.Quota(bytes) : null
        );

    /// <summary>The setting for the full <see cref="WorkBudget"/>. It has no option, because few clusters need it.</summary>
    public static SharedSetting WriteBudget { get; } =
        new(
            "write-budget",
            "",
            "the work that one write may cause, from 16MiB to 2GiB",
            _ => SettingText.Quota(WorkBudget.DefaultBytes),
            text =>
                SettingText.ParseQuota(text) is >= WorkBudget.MinBytes and <= WorkBudget.MaxBytes and long bytes
                    ? SettingText.Quota(bytes)
                    : null
        );

    public static SharedSetting History { get; } =
        new(
            "history",
            "--auto-compaction-retention, LoomOptions.AutoCompactionPeriod",
            "all, a duration of at least 1s such as 24h, or a count such as 10000-revisions",
            options => SettingText.History((options.AutoCompactionPeriod, options.AutoCompactionRevisions)),
            text => SettingText.ParseHistory(text) is { } kept ? SettingText.History(kept) : null
        );

    public static SharedSetting FailoverDelay { get; } =
        new(
            ClusterSettings.FailoverDelay,
            "--autopilot-failover-delay, LoomOptions.AutopilotFailoverDelay",
            "off, or a duration from 1s to 500h such as 30s",
            options => ClusterSettings.DurationOrOff(options.AutopilotFailoverDelay),
            text => ParseDelay(text, RaftOptionTable.AutopilotFailoverDelay)
        );

    public static SharedSetting RemovalDelay { get; } =
        new(
            ClusterSettings.RemovalDelay,
            "--autopilot-removal-delay, LoomOptions.AutopilotRemovalDelay",
            "off, or a duration from 1s to 500h such as 24h",
            options => ClusterSettings.DurationOrOff(options.AutopilotRemovalDelay),
            text => ParseDelay(text, RaftOptionTable.AutopilotRemovalDelay)
        );

    public static SharedSetting PreferredDatacenters { get; } =
        new(
            ClusterSettings.PreferredDatacenters,
            "--preferred-datacenters, LoomOptions.PreferredDatacenters",
            "datacenters with commas such as east,west, or an empty text",
            options => string.Join(',', options.PreferredDatacenters),
            text => text.Length <= ClusterSettings.MaxLength ? string.Join(',', ClusterSettings.Names(text)) : null
        );

    /// <summary>
    /// The setting for the cluster's feature level. It has no option: each member offers the newest level that it
    /// supports.
    /// </summary>
    public static SharedSetting Level { get; } =
        new(
            ClusterSettings.Level,
            "",
            $"a higher level that all members speak, which loom status names after an upgrade; this version speaks up to {FeatureLevel.Newest}",
            _ => ClusterSettings.Text(FeatureLevel.Newest),
            text => ClusterSettings.SpokenLevel(text) is { } level ? ClusterSettings.Text(level) : null
        );

    public static IReadOnlyList<SharedSetting> All { get; } =
    [
        ReadLeases,
        ReadLeaseFloor,
        Goal,
        Quota,
        WriteBudget,
        History,
        FailoverDelay,
        RemovalDelay,
        PreferredDatacenters,
        Level,
    ];

    /// <summary>The node's flags that give this setting its first value, without their dashes.</summary>
    private IEnumerable<string> Flags =>
        ClusterSettings.Names(Source).Where(name => name[0] == '-').Select(name => name.TrimStart('-'));

    /// <summary>
    /// Returns the first values that a member offers when its cluster forms, as "name=value". It leaves out the
    /// placement goal, which is part of the initial list of members. It also leaves out a value that the setting's text
    /// cannot express, which so remains an option of this member only.
    /// </summary>
    public static string[] FirstValues(LoomOptions options) =>
        [
            .. All.Where(one => one != Goal && one.Parse(one.Own(options)) == one.Own(options))
                .Select(one => $"{one.Name}={one.Own(options)}"),
        ];

    /// <summary>
    /// Returns the settings that the operator has chosen explicitly, by a flag of the node or by an option that differs
    /// from its default.
    /// </summary>
    public static IEnumerable<SharedSetting> Chosen(LoomOptions options)
    {
        LoomOptions defaults = new();
        return All.Where(one =>
            one != Level
            && (options.HasFlag is { } hasFlag ? one.Flags.Any(hasFlag) : one.Own(options) != one.Own(defaults))
        );
    }

    /// <summary>
    /// Returns the settings of a backup that a restored cluster keeps, as "name=value" (rule S8).
    /// <paramref name="list"/> has the members of the new cluster.
    /// </summary>
    public static string[] Kept(Configuration backup, Configuration list, LoomOptions options)
    {
        // The backup's goal is kept only if the operator has chosen none, and the voters span several datacenters.
        // Voters in one datacenter could commit nothing under the stricter goal.
        bool keepsGoal =
            !Chosen(options).Contains(Goal)
            && list.Voters.Select(id => list.Find(id)!.Datacenter).Distinct(StringComparer.Ordinal).Count() > 1;
        return
        [
            .. from one in All
            where (one != Goal || keepsGoal) && backup.Setting(one.Name) is not null
            select $"{one.Name}={backup.Setting(one.Name)}",
        ];
    }

    /// <summary>
    /// Returns a copy of a member's options in which the cluster's settings replace the member's own values.
    /// </summary>
    public static LoomOptions InForce(Configuration cluster, LoomOptions own)
    {
        LoomOptions options = own.Copy();
        if (SettingText.ParseQuota(cluster.Setting(Quota.Name)) is { } bytes)
        {
            options.QuotaBytes = bytes == 0 ? -1 : bytes;
        }

        if (SettingText.ParseHistory(cluster.Setting(History.Name)) is { } kept)
        {
            (options.AutoCompactionPeriod, options.AutoCompactionRevisions) = kept;
        }

        options.PlacementGoal = cluster.Goal;
        options.ReadLeases = cluster.ReadLeaseDuration > TimeSpan.Zero;
        options.ReadLeasePrefixes = ClusterSettings.Names(cluster.ReadLeaseScope);
        options.AutopilotFailoverDelay = ClusterSettings.FailoverDelayOf(cluster, own.AutopilotFailoverDelay);
        options.AutopilotRemovalDelay = ClusterSettings.RemovalDelayOf(cluster, own.AutopilotRemovalDelay);
        options.PreferredDatacenters = ClusterSettings.PreferredDatacentersOf(cluster, own.PreferredDatacenters);
        return options;
    }

    /// <summary>Returns the settings for which the cluster has another value than the member's options give.</summary>
    public static IEnumerable<SharedSetting> Differing(Configuration cluster, LoomOptions own)
    {
        LoomOptions inForce = InForce(cluster, own);
        return All.Where(one => one.Own(own) != one.Own(inForce));
    }

    /// <summary>Returns the setting with this name.</summary>
    /// <exception cref="LoomException">InvalidRequest: there is no such setting.</exception>
    public static SharedSetting Named(string name) =>
        All.FirstOrDefault(one => one.Name == name)
        ?? throw new LoomException(
            LoomErrorCode.InvalidRequest,
            $"The cluster has no setting {SettingText.Quoted(name)}. Nothing was changed. Its settings are: {string.Join(", ", All.Select(one => one.Name))}."
        );

    /// <summary>
    /// Describes this setting with the value that a member uses: the cluster's value if there is one, and otherwise
    /// that of the member's options.
    /// </summary>
    public ClusterSetting Describe(Configuration cluster, LoomOptions own) =>
        new()
        {
            Name = Name,
            Value = cluster.Setting(Name) ?? Own(own),
            IsClusterWide = cluster.Setting(Name) is not null,
            AllowedValues = Values,
        };

    private static string? ParseDelay(string text, RangeOption<TimeSpan> option) =>
        ClusterSettings.Duration(text) is { TotalHours: <= 500 } delay && !option.IsTooSmall(delay)
            ? ClusterSettings.DurationOrOff(delay)
            : null;
}
