using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Diagnostics;
using Loom.Store.Model;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Maintenance;

/// <summary>The options that a member goes by: its own, unless the configuration in force has a setting (E13).</summary>
internal sealed class LiveSettings(IRaftNode node, LoomOptions own, ILogger log)
{
    private volatile Seen? seen;
    private bool hasCompared;

    /// <summary>Any thread. Each put asks, so the texts are read once for each configuration.</summary>
    public LoomOptions Now
    {
        get
        {
            Configuration cluster = node.Configuration;
            Seen? last = seen;
            if (last is null || !ReferenceEquals(last.Cluster, cluster))
            {
                seen = last = new Seen(cluster, SharedSetting.InForce(cluster, own));
            }

            return last.Options;
        }
    }

    /// <summary>Warns of the options that the cluster overrules, once in the life of the process. One thread.</summary>
    public void Compare(MemberId self)
    {
        // Only a configuration that pins this member counts. A list has no settings before the cluster forms, and a
        // member that joins reads the log from its beginning.
        Configuration cluster = node.Configuration;
        if (hasCompared || cluster.Find(self) is not { Incarnation: not 0 })
        {
            return;
        }

        // A member that joins need not name a stricter goal: its list may be too short for that.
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

    private sealed record Seen(Configuration Cluster, LoomOptions Options);
}
