using System.CommandLine;
using Loom.Server.Configuration;
using Loom.Store.Options;

namespace Loom.Server.Cli.Cluster;

/// <summary>
/// Options of <c>loom serve</c> that name a member and its cluster, for commands that make its data directory. They are
/// read and checked as there: what was made with them is served with them.
/// </summary>
internal sealed class MemberOptions
{
    private static readonly string[] Names =
    [
        "name",
        "data-dir",
        "datacenter",
        "initial-cluster",
        "initial-cluster-token",
        "initial-advertise-peer-urls",
        "placement-goal",
    ];

    private readonly Option<string?>[] options =
    [
        .. Names.Select(name => new Option<string?>("--" + name) { Description = SettingTable.Find(name)!.Help }),
    ];

    public void AddTo(Command command) => command.AddOptions(options);

    /// <summary>What the caller wrote; null: nothing.</summary>
    public string? Given(ParseResult parsed, string name) => parsed.GetValue(options[Array.IndexOf(Names, name)]);

    /// <param name="parsed">What the caller wrote.</param>
    /// <param name="defaults">Values of options that the caller left out.</param>
    /// <exception cref="ConfigurationException">A setting is wrong.</exception>
    public LoomOptions Read(ParseResult parsed, IReadOnlyDictionary<string, string>? defaults = null)
    {
        string[] arguments =
        [
            .. Names
                .Select(name => (Name: name, Value: Given(parsed, name) ?? defaults?.GetValueOrDefault(name)))
                .Where(option => option.Value is not null)
                .SelectMany(option => (string[])["--" + option.Name, option.Value!]),
        ];
        return ServeSettings
            .From(SettingSources.Read(arguments, new Dictionary<string, string>(), File.ReadAllText), serves: false)
            .Store;
    }
}
