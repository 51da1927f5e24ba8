using Loom.Platform;
using Loom.Raft.Model;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// The settings that a cluster forms with (E13): the values on which the options of all voters agree. So no election
/// decides between the options of two members. Hellos carry settings as "name=value".
/// </summary>
/// <param name="Offered">What the options of this member give.</param>
/// <param name="ReadLease">How long a read lease lasts where the voters have only switched leases on.</param>
internal sealed record FirstSettings(IReadOnlyList<string> Offered, TimeSpan ReadLease)
{
    private const string LeasesOn = $"{ClusterSettings.ReadLeases}={ClusterSettings.On}";

    public static FirstSettings None { get; } = new([], TimeSpan.Zero);

    /// <summary>The settings of a configuration, from which <see cref="With"/> makes it again.</summary>
    public static string[] Of(Configuration configuration) =>
        [
            .. configuration
                .Settings.Keys.Concat([ClusterSettings.ReadLeases, ClusterSettings.Level])
                .Select(name => $"{name}={configuration.Setting(name)}"),
        ];

    /// <summary>A list of members with these settings. A text that a configuration cannot hold is left out.</summary>
    public static Configuration With(Configuration list, IEnumerable<string> settings) =>
        settings.Aggregate(list, (configuration, setting) =>
            (setting.Split('=', 2) is [var name, var value] ? configuration.WithSetting(name, value) : null)
            ?? configuration
        );

    /// <summary>What is left of the offer where the list has the settings of a backup: a default replaces none of them.</summary>
    /// <param name="restored">That list.</param>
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

    /// <summary>What this member and all of these voters offer.</summary>
    public IEnumerable<string> AgreedWith(IEnumerable<PeerHello> voters) =>
        Offered.Where(setting => voters.All(voter => voter.Settings.Contains(setting))).Select(WithLeaseDuration);

    private string WithLeaseDuration(string setting) =>
        ClusterSettings.SplitScope(setting) is (LeasesOn, var scope)
            ? ClusterSettings.JoinScope($"{ClusterSettings.ReadLeases}={GoDuration.Write(ReadLease)}", scope)
            : setting;
}
