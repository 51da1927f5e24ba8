using Loom.TestSupport;

namespace Loom.Bench.Cluster;

/// <summary><c>loom serve</c>, default settings.</summary>
/// <param name="root">Directory for data and logs.</param>
/// <param name="wan">Round trips in ms east-west, west-south, east-south; empty: none.</param>
/// <param name="extra">Further arguments of every node.</param>
internal sealed class LoomNodePeer(string root, int[]? wan = null, string[]? extra = null) : EtcdApiPeer(root)
{
    private static readonly string[] Datacenters = ["east", "west", "south"];

    /// <summary>How many standbys there are beside the voters, in the datacenters by turns.</summary>
    public int Standbys { get; init; }

    /// <summary>The build that runs; null: that of <see cref="NodeBuild"/>.</summary>
    public string? Program { get; init; }

    /// <summary>What tables call it.</summary>
    public string Title { get; init; } = "Loom gRPC";

    public override string Name => Title;

    protected override int Count => Voters + Standbys;

    /// <summary>Nodes that share an encrypted archive in a folder, on the disk of their data.</summary>
    public static LoomNodePeer WithArchive(string root)
    {
        string key = Path.Combine(Directory.CreateDirectory(root).FullName, "backup.key");
        _ = LoomBackupKeys.Create(key);
        return new(root, extra: ["--backup-dir", Path.Combine(root, "archive"), "--backup-key-file", key])
        {
            Title = "Loom with archive",
        };
    }

    public static string DatacenterOf(int index) => Datacenters[index % Datacenters.Length];

    protected override string[] Command(int index, int[] clientPorts, int[] peerPorts, string directory)
    {
        string cluster = string.Join(
            ',',
            peerPorts.Select(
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
            $"http://127.0.0.1:{peerPorts[index]}",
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

        return NodeProgram.Command(Program ?? NodeBuild.Program, arguments);
    }
}
