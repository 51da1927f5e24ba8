using System.Net.Sockets;
using Loom.Bench.Cluster;
using static System.FormattableString;

namespace Loom.Bench.Others;

/// <summary>One Redis without a log and without snapshots, as a cache usually runs.</summary>
internal sealed class RedisServer(string root) : OtherServers(root)
{
    public static string Program => PeerPrograms.Require("redis-server", "redis-server");

    public override string Name => $"Redis {PeerVersion.Of(Program, "--version")}";

    public string Endpoint => Invariant($"127.0.0.1:{Ports[0]}");

    public Task StartAsync(CancellationToken token)
    {
        string directory = Directory.CreateDirectory(DirectoryOf(0)).FullName;
        StartNode(
            Program,
            ["--bind", "127.0.0.1", "--port", Invariant($"{Ports[0]}"), "--dir", directory, "--save", ""]
        );
        return UntilAsync(CanConnect, token);
    }

    private bool CanConnect()
    {
        using TcpClient client = new("127.0.0.1", Ports[0]);
        return client.Connected;
    }
}
