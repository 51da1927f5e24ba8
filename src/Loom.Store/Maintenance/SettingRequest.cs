using Loom.Platform;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Raft.Options;
using Loom.Store.Model;

namespace Loom.Store.Maintenance;

/// <summary>
/// A caller's request to change one setting of the cluster (rule E13). The member that receives the call validates the
/// value.
/// </summary>
internal sealed class SettingRequest
{
    private readonly SharedSetting setting;
    private readonly LoomOptions own;
    private readonly string asked;

    /// <summary>Validates the name and the value of a setting.</summary>
    /// <exception cref="LoomException">InvalidRequest: the name or the value is wrong.</exception>
    public SettingRequest(string name, string value, LoomOptions own)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(value);
        this.own = own;
        setting = SharedSetting.Named(name);
        asked = setting.Parse(value)
            ?? throw Wrong($"{SettingText.Quoted(value)} is not a value of {name}", $"Use {setting.Values}");
    }

    /// <summary>Returns the change of the configuration to ask the leader for.</summary>
    /// <exception cref="LoomException">InvalidRequest: the value does not suit this cluster.</exception>
    public MembershipChange ChangeOf(Configuration cluster, string? acceptRisk) =>
        new([]) { Setting = (setting.Name, ValueIn(cluster)), AcceptRisk = acceptRisk };

    /// <summary>
    /// Returns the old value, the new value and the effect of a change that the cluster has accepted, or would accept.
    /// </summary>
    public SettingChange ResultOf(LoomStatus before)
    {
        ClusterSetting was = setting.Describe(before.Configuration, own);
        string value = ValueIn(before.Configuration);
        Configuration after = before.Configuration.WithSetting(setting.Name, value)!;
        return new SettingChange
        {
            OldValue = was.Value,
            NewValue = value,
            Effect =
                was.IsClusterWide && was.Value == value
                    ? "The cluster has this value already."
                    : new SettingEffects(before, after, own).Of(setting),
        };
    }

    /// <summary>Rewords the leader's refusal, so that its message names this setting.</summary>
    public MembershipException Refusal(MembershipException refused) =>
        new(
            refused.Reason,
            $"The cluster keeps {setting.Name} as it is: {refused.InnerException?.Message}.",
            refused.InnerException
        );

    private static LoomException Wrong(string what, string fix) =>
        new(LoomErrorCode.InvalidRequest, $"{what}. Nothing was changed. {fix}.");

    private string ValueIn(Configuration cluster) =>
        setting == SharedSetting.ReadLeases ? Leases(cluster)
        : setting == SharedSetting.PreferredDatacenters ? KnownDatacenters(cluster)
        : asked;

    private string Leases(Configuration cluster)
    {
        (string head, string prefixes) = ClusterSettings.SplitScope(asked);
        return ClusterSettings.JoinScope(LeaseDuration(head, cluster), prefixes);
    }

    private string LeaseDuration(string text, Configuration cluster)
    {
        if (text == ClusterSettings.On)
        {
            bool isOn = cluster.ReadLeaseDuration > TimeSpan.Zero;
            return GoDuration.Write(isOn ? cluster.ReadLeaseDuration : own.ElectionTimeout);
        }

        // A holder renews its lease at each heartbeat, and one lost heartbeat must not end the lease.
        TimeSpan least = RaftOptionTable.HeartbeatsInElectionTimeout * own.HeartbeatInterval;
        return text == ClusterSettings.Off || ClusterSettings.Duration(text) >= least
            ? text
            : throw Wrong(
                $"A read lease of {text} is shorter than {RaftOptionTable.HeartbeatsInElectionTimeout} heartbeats",
                $"Use at least {GoDuration.Write(least)}"
            );
    }

    /// <summary>
    /// Returns the requested datacenters without duplicates. It throws if one of them has no member, because a mistyped
    /// name would silently have no effect.
    /// </summary>
    private string KnownDatacenters(Configuration cluster)
    {
        SortedSet<string> places = new(cluster.Members.Select(member => member.Datacenter), StringComparer.Ordinal);
        return ClusterSettings.Names(asked).FirstOrDefault(name => !places.Contains(name)) is { } unknown
            ? throw Wrong(
                $"No member is in the datacenter {unknown}",
                $"The members are in {string.Join(", ", places)}"
            )
            : string.Join(',', ClusterSettings.Names(asked).Distinct());
    }
}
