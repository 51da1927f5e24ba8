using Loom.Raft;
using Loom.Raft.Model;
using Loom.Raft.Options;

namespace Loom.Store.Model;

/// <summary>One setting of the cluster (E13). <see cref="All"/> is the only list of them.</summary>
/// <param name="Name">In the log, and for users.</param>
/// <param name="Source">The flags and the options that give its first value.</param>
/// <param name="Values">What a user may write.</param>
/// <param name="Own">The value that a member's options give it.</param>
/// <param name="Parse">The one way to write a user's value; null: it is not allowed.</param>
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

    /// <summary>No option gives it, because few clusters need it.</summary>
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

    /// <summary>No option gives it: a member offers the newest level that it speaks.</summary>
    public static SharedSetting Level { get; } =
        new(
            ClusterSettings.Level,
            "",
            $"a higher level that all members speak, which loom status names after an upgrade; this version speaks up to {FeatureLevel.Newest}",
            _ => ClusterSettings.Text(FeatureLevel.Newest),
            text => ClusterSettings.SpokenLevel(text) is { } level ? ClusterSettings.Text(level) : null
        );

    public static IReadOnlyList<SharedSetting> All { get; } =
    [ReadLeases, ReadLeaseFloor, Goal, Quota, History, FailoverDelay, RemovalDelay, PreferredDatacenters, Level];

    /// <summary>The flags that give its first value, without their dashes.</summary>
    private IEnumerable<string> Flags =>
        ClusterSettings.Names(Source).Where(name => name[0] == '-').Select(name => name.TrimStart('-'));

    /// <summary>
    /// What a member offers as first values. The goal is fixed when the cluster forms. A value that the text cannot
    /// express stays an option of this member.
    /// </summary>
    public static string[] FirstValues(LoomOptions options) =>
        [
            .. All.Where(one => one != Goal && one.Parse(one.Own(options)) == one.Own(options))
                .Select(one => $"{one.Name}={one.Own(options)}"),
        ];

    /// <summary>The settings that the operator has chosen: by a flag of the node, or by an option that is not its default.</summary>
    public static IEnumerable<SharedSetting> Chosen(LoomOptions options) =>
        All.Where(one =>
            one != Level
            && (
                options.HasFlag is { } hasFlag ? one.Flags.Any(hasFlag) : one.Own(options) != one.Own(new LoomOptions())
            )
        );

    /// <summary>The settings of a backup that a cluster of these members keeps (S8), as "name=value".</summary>
    public static string[] Kept(Configuration backup, Configuration list, LoomOptions options)
    {
        // The goal is part of the list. Voters in one datacenter could commit nothing under the stricter one.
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

    /// <summary>A member's options, with the cluster's values in place of its own.</summary>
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

    /// <summary>The settings for which the cluster has another value than these options give.</summary>
    public static IEnumerable<SharedSetting> Differing(Configuration cluster, LoomOptions own)
    {
        LoomOptions inForce = InForce(cluster, own);
        return All.Where(one => one.Own(own) != one.Own(inForce));
    }

    /// <exception cref="LoomException">InvalidRequest: there is no such setting.</exception>
    public static SharedSetting Named(string name) =>
        All.FirstOrDefault(one => one.Name == name)
        ?? throw new LoomException(
            LoomErrorCode.InvalidRequest,
            $"The cluster has no setting {SettingText.Quoted(name)}. Nothing was changed. Its settings are: {string.Join(", ", All.Select(one => one.Name))}."
        );

    /// <summary>The value that a member with these options goes by.</summary>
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
