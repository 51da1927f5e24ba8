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
        // A member that joins reads the log from its beginning: the settings that it sees there are of long ago.
        Configuration cluster = node.Configuration;
        if (hasCompared || cluster.Find(self) is not { } member)
        {
            return;
        }

        // Before the cluster has settings it has only the goal, which its voters have formed it with. A member that
        // joins need not name a stricter goal: its list may be too short for that.
        bool hasSettings = cluster.FeatureLevel >= FeatureLevel.Settings;
        bool goalCounts = cluster.Goal == PlacementGoal.Majority && (hasSettings || member.Role == MemberRole.Voter);
        string[] overruled =
        [
            .. SharedSetting
                .Differing(cluster, own)
                .Where(one => one == SharedSetting.Goal ? goalCounts : hasSettings)
                .Select(one => $"{one.Name} is '{cluster.Setting(one.Name)}', not '{one.Own(own)}' ({one.Source})"),
        ];
        hasCompared = hasSettings || overruled.Length > 0;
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
