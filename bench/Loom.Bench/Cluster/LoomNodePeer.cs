namespace Loom.Bench.Cluster;

/// <summary><c>loom serve</c>, default settings.</summary>
/// <param name="root">Directory for data and logs.</param>
/// <param name="wan">Round trips in ms east-west, west-south, east-south; empty: none.</param>
/// <param name="extra">Further arguments of every node.</param>
/// <param name="files">How many files a member may open; null: as many as this process.</param>
internal sealed class LoomNodePeer(string root, int[]? wan = null, string[]? extra = null, int? files = null)
    : EtcdApiPeer(root)
{
    private static readonly string[] Datacenters = ["east", "west", "south"];

    public int Voters { get; init; } = Datacenters.Length;

    /// <summary>How many standbys there are beside the voters, in the datacenters by turns.</summary>
    public int Standbys { get; init; }

    /// <summary>The build that runs; null: today's.</summary>
    public string? Program { get; init; }

    /// <summary>What tables call it.</summary>
    public string Title { get; init; } = "Loom gRPC";

    /// <summary>The relays through which three members reach each other; null: they are connected directly.</summary>
    public Wan.PeerRelays? Relays { get; init; }

    public override string Name => Title;

    protected override int Count => Voters + Standbys;

    public static string DatacenterOf(int index) => Datacenters[index % Datacenters.Length];

    protected override (string File, IEnumerable<string> Arguments) Command(
        int index,
        int[] clientPorts,
        int[] peerPorts,
        string directory
    )
    {
        Relays?.Forward(index, peerPorts[index]);
        int[] advertised = Relays?.Ports ?? peerPorts;
        string cluster = string.Join(
            ',',
            advertised.Select(
                (p, i) => $"n{i + 1}@{DatacenterOf(i)}{(i < Voters ? "" : "/standby")}=http://127.0.0.1:{p}"
            )
        );
        List<string> arguments =
        [
            "serve",
            "--name",
            $"n{index + 1}",
            "--datacenter",
            DatacenterOf(index),
            "--data-dir",
            directory,
            "--listen-client-urls",
            $"http://127.0.0.1:{clientPorts[index]}",
            "--advertise-client-urls",
            $"http://127.0.0.1:{clientPorts[index]}",
            "--listen-peer-urls",
            $"http://127.0.0.1:{peerPorts[index]}",
            "--initial-advertise-peer-urls",
            $"http://127.0.0.1:{advertised[index]}",
            "--initial-cluster",
            cluster,
            .. extra ?? [],
        ];
        if (wan is not null)
        {
            Wan.Links links = new(wan);
            arguments.Add("--test-peer-delay");
            arguments.Add(
                string.Join(
                    ',',
                    Enumerable
                        .Range(0, 3)
                        .Where(i => i != index)
                        .Select(i => $"{Datacenters[i]}={links.Between(index, i)}")
                )
            );
        }

        (string file, IEnumerable<string> all) = NodeBuild.Command(Program ?? NodeBuild.Program, arguments);
        return files is null ? (file, all) : ("prlimit", [$"--nofile={files}:{files}", file, .. all]);
    }
}
