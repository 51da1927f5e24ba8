using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Loom.Client.Protos.Admin;
using Loom.Raft;
using Loom.Store.Inspection;

namespace Loom.Server.Demo;

/// <summary>
/// Runs the demo's six processes on loopback: a voter and a hot standby in each of the datacenters east, west and
/// south. It owns their ports and their directory.
/// </summary>
internal sealed class DemoCluster(IReadOnlyList<DemoNode> nodes, IReadOnlyList<int> wan, string directory)
    : IAsyncDisposable
{
    public static readonly IReadOnlyList<string> Datacenters = ["east", "west", "south"];
    private const int DefaultBasePort = 23790;
    private const string DirectoryPrefix = "loom-demo-";

    public IReadOnlyList<DemoNode> Nodes { get; } = nodes;

    public static DemoCluster Create(DemoOptions options)
    {
        RemoveLeftovers();
        int[] ports = ChoosePorts(options.BasePort);

        // The directory is new, private to this user, and has a name that no other user can predict.
        string directory = Directory
            .CreateTempSubdirectory($"{DirectoryPrefix}{Environment.ProcessId.ToString(CultureInfo.InvariantCulture)}-")
            .FullName;
        DemoNode[] nodes =
        [
            .. Enumerable
                .Range(0, 6)
                .Select(i =>
                {
                    string datacenter = Datacenters[i / 2];
                    bool standby = i % 2 == 1;
                    return new DemoNode(
                        $"{datacenter}{(standby ? 2 : 1)}",
                        datacenter,
                        standby,
                        ports[i],
                        ports[6 + i],
                        directory
                    );
                }),
        ];
        return new DemoCluster(nodes, options.Wan, directory);
    }

    public void StartAll()
    {
        foreach (DemoNode node in Nodes)
        {
            StartNode(node);
        }
    }

    public void KillDatacenter(string datacenter)
    {
        foreach (DemoNode node in In(datacenter))
        {
            node.Kill();
        }
    }

    /// <inheritdoc cref="DemoNode.Silence"/>
    public void SilenceDatacenter(string datacenter, int seconds)
    {
        foreach (DemoNode node in In(datacenter))
        {
            node.Silence(seconds);
        }
    }

    public void StartDatacenter(string datacenter)
    {
        foreach (DemoNode node in In(datacenter).Where(n => !n.IsRunning))
        {
            StartNode(node);
        }
    }

    public bool IsUp(string datacenter) => In(datacenter).All(n => n.IsRunning);

    /// <summary>Returns a node's report on itself and its cluster, or null if it does not respond.</summary>
    public static async Task<MemberReport?> StatusAsync(DemoNode node, CancellationToken token)
    {
        if (!node.IsRunning)
        {
            return null;
        }

        try
        {
            ClusterStatusResponse response = await node.CallAsync(
                (invoker, options) => new Cluster.ClusterClient(invoker).StatusAsync(new(), options),
                token,
                TimeSpan.FromSeconds(1)
            );
            return ReportJson.Read(response.Report);
        }
        catch (LoomException)
        {
            return null;
        }
    }

    /// <summary>
    /// Waits until every node serves and knows a leader. It throws, and names the node, if one has exited or 60 s have
    /// passed.
    /// </summary>
    public async Task WaitUntilServingAsync(CancellationToken token)
    {
        DateTime until = DateTime.UtcNow.AddSeconds(60);
        foreach (DemoNode node in Nodes)
        {
            while (await StatusAsync(node, token) is not { LeaderId: not 0, NoQuorum: false, Revision: > 0 })
            {
                if (!node.IsRunning || DateTime.UtcNow > until)
                {
                    string problem = node.IsRunning
                        ? "has no leader after 60 s. Run the demo again when the machine is less busy. Its log ends so"
                        : "did not start";
                    throw new DemoException($"{node.Name} {problem}: {node.LastOutput()}");
                }

                await Task.Delay(50, token);
            }
        }
    }

    /// <summary>
    /// Waits until a running node reports that it leads with a quorum, and returns that node's datacenter.
    /// </summary>
    public async Task<string> LeaderDatacenterAsync(CancellationToken token)
    {
        while (true)
        {
            foreach (DemoNode node in Nodes)
            {
                if (
                    await StatusAsync(node, token) is { NoQuorum: false } status
                    && status.Role == ReplicaRoleText.Of(ReplicaRole.Leader)
                )
                {
                    return node.Datacenter;
                }
            }

            await Task.Delay(50, token);
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (DemoNode node in Nodes)
        {
            node.Dispose();
            await node.Client.DisposeAsync();
        }

        if (Directory.Exists(directory))
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    private IEnumerable<DemoNode> In(string datacenter) => Nodes.Where(n => n.Datacenter == datacenter);

    private void StartNode(DemoNode node) =>
        node.Start(string.Join(',', Nodes.Select(n => n.ClusterEntry)), PeerDelay(node.Datacenter));

    /// <summary>
    /// Returns the round trips from this datacenter to the others, as the hidden flag <c>--test-peer-delay</c> takes
    /// them. Returns null if the demo simulates no distances.
    /// </summary>
    private string? PeerDelay(string datacenter)
    {
        if (wan.Count != 3)
        {
            return null;
        }

        Dictionary<string, int> roundTrips = new()
        {
            ["east-west"] = wan[0],
            ["west-south"] = wan[1],
            ["east-south"] = wan[2],
        };
        return string.Join(
            ',',
            Datacenters
                .Where(d => d != datacenter)
                .Select(d =>
                    $"{d}={(roundTrips.TryGetValue($"{datacenter}-{d}", out int ms) ? ms : roundTrips[$"{d}-{datacenter}"])}"
                )
        );
    }

    private static int[] ChoosePorts(int basePort)
    {
        int[] block = [.. Enumerable.Range(basePort == 0 ? DefaultBasePort : basePort, 12)];
        int[] taken = [.. block.Where(p => !IsFree(p))];
        if (taken.Length == 0)
        {
            return block;
        }

        if (basePort != 0)
        {
            throw new DemoException(
                $"port {taken[0]} is in use; the demo needs {block[0]} to {block[^1]}. Choose another --base-port, or leave the option out."
            );
        }

        List<TcpListener> held = [.. block.Select(_ => new TcpListener(IPAddress.Loopback, 0))];
        held.ForEach(l => l.Start());
        int[] ports = [.. held.Select(l => ((IPEndPoint)l.LocalEndpoint).Port)];
        held.ForEach(l => l.Stop());
        return ports;
    }

    private static bool IsFree(int port)
    {
        using Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    /// <summary>
    /// Deletes the directories of earlier demos whose process is gone. A demo that was killed with -9 cannot remove its
    /// own.
    /// </summary>
    private static void RemoveLeftovers()
    {
        foreach (string leftover in Directory.EnumerateDirectories(Path.GetTempPath(), DirectoryPrefix + "*"))
        {
            string process = Path.GetFileName(leftover)[DirectoryPrefix.Length..].Split('-')[0];
            if (int.TryParse(process, CultureInfo.InvariantCulture, out int id) && !IsRunning(id))
            {
                RemoveLeftover(leftover);
            }
        }
    }

    private static bool IsRunning(int process)
    {
        try
        {
            Process.GetProcessById(process).Dispose();
            return true;
        }
        catch (ArgumentException)
        {
            return false;
        }
    }

    private static void RemoveLeftover(string directory)
    {
        try
        {
            Directory.Delete(directory, recursive: true);
        }
        catch (Exception exception) when (exception is UnauthorizedAccessException or IOException)
        {
            // It belongs to another user's demo, and only that user can remove it.
        }
    }
}

/// <summary>Thrown when the demo cannot go on. The message says why, and what to do.</summary>
internal sealed class DemoException(string message) : Exception(message);
