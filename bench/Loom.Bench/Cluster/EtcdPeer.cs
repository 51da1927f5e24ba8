using Loom.TestSupport;

namespace Loom.Bench.Cluster;

/// <summary>etcd with its default settings.</summary>
internal sealed class EtcdPeer(string root) : EtcdApiPeer(root)
{
    /// <summary>The newest one that is here: that of <c>.ci/programs</c>, or else the one on the PATH.</summary>
    private static string Program => Programs.Find("etcd") ?? PeerPrograms.Require("etcd", "etcd-server");

    public override string Name => $"etcd {PeerVersion.Of(Program, "--version")}";

    /// <summary>The relays through which the members reach each other; null: they are connected directly.</summary>
    public Wan.PeerRelays? Relays { get; init; }

    protected override string[] Command(int index, int[] clientPorts, int[] peerPorts, string directory)
    {
        Relays?.Forward(index, peerPorts[index]);
        int[] advertised = Relays?.Ports ?? peerPorts;
        string cluster = string.Join(',', advertised.Select((p, i) => $"n{i + 1}=http://127.0.0.1:{p}"));
        return
        [
            Program,
            "--name",
            $"n{index + 1}",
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
            "--quota-backend-bytes",
            "8589934592",
            "--logger",
            "zap",
            "--log-level",
            "warn",
        ];
    }
}
