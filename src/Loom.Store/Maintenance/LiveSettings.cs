using Loom.Core.Diagnostics;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Model;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Maintenance;

/// <summary>
/// Provides the options that a member currently uses. They are its own options, except where the cluster's
/// configuration has a setting (rule E13).
/// </summary>
internal sealed class LiveSettings(IRaftNode node, LoomOptions own, ILogger log)
{
    private volatile Seen? seen;
    private bool hasCompared;

    /// <summary>
    /// The options with the cluster's current settings applied. Any thread may read it. Each put does, so the settings
    /// are parsed only once for each configuration.
    /// </summary>
    public LoomOptions Now => Current.Options;

    /// <summary>The value of the setting <c>write-budget</c> in bytes. Any thread may read it.</summary>
    public long WriteBudgetBytes => Current.WriteBudgetBytes;

    private Seen Current
    {
        get
        {
            Configuration cluster = node.Configuration;
            Seen? last = seen;
            if (last is null || !ReferenceEquals(last.Cluster, cluster))
            {
                seen = last = new Seen(cluster, SharedSetting.InForce(cluster, own));
            }

            return last;
        }
    }

    /// <summary>
    /// Logs a warning about the options that the cluster's settings overrule, at most once for each process. Call it
    /// from one thread.
    /// </summary>
    public void Compare(MemberId self)
    {
        // Wait for a configuration that names this member's data directory. Before the cluster forms there are no
        // settings, and a joining member replays old configurations.
        Configuration cluster = node.Configuration;
        if (hasCompared || cluster.Find(self) is not { Incarnation: not 0 })
        {
            return;
        }

        // A joining member need not name the cluster's stricter goal, because its list may be too short for that goal.
        string[] overruled =
        [
            .. SharedSetting
                .Differing(cluster, own)
                .Intersect(SharedSetting.Chosen(own))
                .Where(one => one != SharedSetting.Goal || cluster.Goal == PlacementGoal.Majority)
                .Select(one => $"{one.Name} is '{cluster.Setting(one.Name)}', not '{one.Own(own)}' ({one.Source})"),
        ];
        hasCompared = true;
        if (overruled.Length > 0)
        {
            log.LogWarning(
                StoreEvents.SettingsOverruled,
                "The settings of the cluster overrule this member's own: {Differences}. Flags and options give only the first values. To change a setting, run: loom config set NAME VALUE (ILoomCluster.ChangeSettingAsync)",
                string.Join("; ", overruled)
            );
        }
    }

    private sealed record Seen(Configuration Cluster, LoomOptions Options)
    {
        public long WriteBudgetBytes { get; } =
            SettingText.ParseQuota(Cluster.Setting(SharedSetting.WriteBudget.Name)) ?? WorkBudget.DefaultBytes;
    }
}
