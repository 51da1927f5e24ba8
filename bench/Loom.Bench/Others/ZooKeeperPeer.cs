using System.Net.Sockets;
using Loom.Bench.Cluster;

namespace Loom.Bench.Others;

/// <summary>Debian's ZooKeeper on three servers. Each client has a session; they are spread over all.</summary>
internal sealed class ZooKeeperPeer(string root) : OtherPeer(root, portsPerNode: 3)
{
    private const string Java = "/usr/bin/java";
    private const string Server = "/usr/share/java/zookeeper.jar";

    /// <summary>Without it the server prints nothing, also when it fails.</summary>
    private const string Logger = "/usr/share/java/slf4j-simple.jar";

    /// <summary>A day: the clients send no pings while the other peers have their turns.</summary>
    private const int SessionMilliseconds = 24 * 60 * 60 * 1000;
    private const int CreatesInFlight = 500;
    private int nextServer;

    public override string Name =>
        $"ZooKeeper {PeerVersion.Of(Java, "-cp", Server, "org.apache.zookeeper.version.VersionInfoMain")}";

    public override string Meaning => "flushed on a majority, and applied at the server of the client";

    public override Task<int> LeaderAsync() =>
        Task.FromResult(Enumerable.Range(0, Ports.Length).First(i => Is(i, "leader")));

    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        Require("zookeeper", Java, Server, Logger);
        for (int i = 0; i < Ports.Length; i++)
        {
            Directory.CreateDirectory(DirectoryOf(i));
            string settings = Path.Combine(DirectoryOf(i), "zoo.cfg");
            await File.WriteAllLinesAsync(settings, Settings(i), cancellationToken);
            await File.WriteAllTextAsync(Path.Combine(DirectoryOf(i), "myid"), $"{i + 1}", cancellationToken);
            string[] java = ["-Xms1g", "-Xmx1g", "-XX:-UsePerfData", "-cp", $"{Server}:{Logger}"];
            StartNode(i, Java, [.. java, "org.apache.zookeeper.server.quorum.QuorumPeerMain", settings]);
        }

        await UntilAsync(
            () => Enumerable.Range(0, Ports.Length).All(i => Is(i, "follower") || Is(i, "leader")),
            cancellationToken
        );

        // The leader is rarely the first server, and a single client is not to pay for a hop more.
        nextServer = await LeaderAsync();
    }

    /// <summary>ZooKeeper has no upsert: setData fails unless the node exists.</summary>
    public override void LoadKeys(int keys, int valueSize)
    {
        using Socket socket = Open(nextServer);
        byte[] value = new byte[valueSize];
        foreach (int[] batch in Enumerable.Range(0, keys).Chunk(CreatesInFlight))
        {
            socket.Send([.. batch.SelectMany(key => ZooKeeperWire.Create(Key(key), value))]);
            foreach (int key in batch)
            {
                if (ErrorOf(ZooKeeperWire.Receive(socket)) is { } error)
                {
                    throw new InvalidOperationException($"{Name} did not create {Key(key)}: {error}");
                }
            }
        }
    }

    protected override Socket Connect() => Open(nextServer++ % Ports.Length);

    protected override byte[] Put(string key, byte[] value) => ZooKeeperWire.SetData(key, value);

    protected override bool IsWhole(ReadOnlySpan<byte> response) => ZooKeeperWire.IsWhole(response);

    protected override string? ErrorOf(ReadOnlySpan<byte> response) => ZooKeeperWire.ErrorOf(response);

    private string[] Settings(int index) =>
        [
            "tickTime=2000",
            "initLimit=10",
            "syncLimit=5",
            "forceSync=yes",
            $"dataDir={DirectoryOf(index)}",
            "clientPortAddress=127.0.0.1",
            $"clientPort={Ports[index]}",
            $"maxSessionTimeout={SessionMilliseconds}",
            // All clients have one address, and the default allows it 60 connections.
            "maxClientCnxns=0",
            // All three would want port 8080.
            "admin.enableServer=false",
            .. Enumerable.Range(0, Ports.Length).Select(i => $"server.{i + 1}=127.0.0.1:{PortOf(i, 1)}:{PortOf(i, 2)}"),
        ];

    /// <summary>Once a server did not respond to a new session. Opening is not measured, so it is repeated.</summary>
    private Socket Open(int index, int attempts = 3)
    {
        try
        {
            return Dial(index, socket => ZooKeeperWire.OpenSession(socket, SessionMilliseconds));
        }
        catch (IOException) when (attempts > 1)
        {
            return Open(index, attempts - 1);
        }
    }

    /// <summary>A server names its role once it serves clients.</summary>
    private bool Is(int index, string role)
    {
        using Socket socket = Dial(index);
        socket.Send("srvr"u8);
        using StreamReader response = new(new NetworkStream(socket));
        return response.ReadToEnd().Contains($"Mode: {role}", StringComparison.Ordinal);
    }
}
