using Loom.Platform;
using Loom.Raft.Model;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Determines the cluster-wide settings with which a cluster forms: the values on which the options of all voters
/// agree. So the outcome of an election never decides between the options of two members (rule E13). Hellos carry each
/// setting as "name=value".
/// </summary>
/// <param name="Offered">The settings from this member's options, each as "name=value".</param>
/// <param name="ReadLease">The duration of a read lease if the voters have only switched leases on, without naming
/// one.</param>
internal sealed record FirstSettings(IReadOnlyList<string> Offered, TimeSpan ReadLease)
{
    private const string LeasesOn = $"{ClusterSettings.ReadLeases}={ClusterSettings.On}";

    public static FirstSettings None { get; } = new([], TimeSpan.Zero);

    /// <summary>
    /// Returns the settings of a configuration as "name=value". <see cref="With"/> rebuilds the configuration from
    /// them.
    /// </summary>
    public static string[] Of(Configuration configuration) =>
        [
            .. configuration
                .Settings.Keys.Concat([ClusterSettings.ReadLeases, ClusterSettings.Level])
                .Select(name => $"{name}={configuration.Setting(name)}"),
        ];

    /// <summary>
    /// Returns the list of members with these settings applied. A setting that a configuration cannot hold is left out.
    /// </summary>
    public static Configuration With(Configuration list, IEnumerable<string> settings) =>
        settings.Aggregate(list, (configuration, setting) =>
            (setting.Split('=', 2) is [var name, var value] ? configuration.WithSetting(name, value) : null)
            ?? configuration
        );

    /// <summary>
    /// Returns the settings that this member offers for a cluster that is restored from a backup. A setting of the
    /// backup is replaced only by a value that the operator has chosen, and never by a default.
    /// </summary>
    /// <param name="restored">The list of members, with the settings of the backup.</param>
    /// <param name="chosen">The names of the settings that the operator has chosen.</param>
    public FirstSettings Beside(Configuration restored, IReadOnlyList<string> chosen) =>
        this with
        {
            Offered =
            [
                .. from setting in Offered
                let name = setting.Split('=', 2)[0]
                where chosen.Contains(name) || restored.Setting(name) is null
                select setting,
            ],
        };

    /// <summary>Returns the settings that this member and all of these voters offer with the same value.</summary>
    public IEnumerable<string> AgreedWith(IEnumerable<PeerHello> voters) =>
        Offered.Where(setting => voters.All(voter => Offers(voter, setting))).Select(WithLeaseDuration);

    /// <summary>A voter's offer of the newest feature level counts only if its build means the same by that level.</summary>
    private static bool Offers(PeerHello voter, string setting) =>
        voter.Settings.Contains(setting)
        && (setting != $"{ClusterSettings.Level}={FeatureLevel.Newest}" || voter.Speaks.Newest >= FeatureLevel.Newest);

    private string WithLeaseDuration(string setting) =>
        ClusterSettings.SplitScope(setting) is (LeasesOn, var scope)
            ? ClusterSettings.JoinScope($"{ClusterSettings.ReadLeases}={GoDuration.Write(ReadLease)}", scope)
            : setting;
}
