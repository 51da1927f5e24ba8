using System.CommandLine;
using Loom.Core.Options;
using Loom.Server.Configuration;

namespace Loom.Server.Cli.Cluster;

/// <summary>
/// The options of <c>loom serve</c> that name a member and its cluster, for commands that create a data directory. They
/// are parsed and checked by the same code, so the same options can serve that directory later.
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

    /// <summary>Returns the value that the user gave for an option, or null if none was given.</summary>
    public string? Given(ParseResult parsed, string name) => parsed.GetValue(options[Array.IndexOf(Names, name)]);

    /// <summary>Returns the options of the store that these flags describe.</summary>
    /// <param name="parsed">The parsed command line.</param>
    /// <param name="defaults">The values for options that the user left out.</param>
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
