using System.Data.Common;
using System.Diagnostics;
using System.Net.Sockets;
using Loom.Bench.Cluster;
using Loom.TestSupport;

namespace Loom.Bench.Others;

/// <summary>Up to three processes of a database server from Debian. The first one takes the writes.</summary>
internal abstract class OtherServers(string root, int portsPerNode = 1) : IAsyncDisposable
{
    private const int NodeCount = 3;
    private readonly int[] ports = FreePorts.Take(NodeCount * portsPerNode);
    private readonly List<ChildProcess> nodes = [];

    public abstract string Name { get; }

    public IReadOnlyList<ChildProcess> Nodes => nodes;

    /// <summary>Where the nodes listen for clients.</summary>
    protected int[] Ports => ports[..NodeCount];

    public virtual ValueTask DisposeAsync()
    {
        nodes.ForEach(node => node.Dispose());
        GC.SuppressFinalize(this);
        return default;
    }

    /// <summary>Port 0 of a node is for clients; the others are for the other nodes.</summary>
    protected int PortOf(int index, int number) => ports[(number * NodeCount) + index];

    protected string DirectoryOf(int index) => Path.Combine(root, $"n{index + 1}");

    protected void StartNode(string file, IEnumerable<string> arguments) =>
        nodes.Add(ChildProcess.Of([file, .. arguments]));

    protected static void Run(string program, params string[] arguments)
    {
        using Process process = Process.Start(
            new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true }
        )!;
        process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        if (process.ExitCode != 0)
        {
            throw new InvalidOperationException(
                $"{program} {string.Join(' ', arguments)} ended with {process.ExitCode}"
            );
        }
    }

    /// <summary>Tries for a minute.</summary>
    protected async Task UntilAsync(Func<bool> isReady, CancellationToken token)
    {
        for (DateTime until = DateTime.UtcNow.AddMinutes(1); ; await Task.Delay(100, token))
        {
            try
            {
                if (isReady())
                {
                    return;
                }
            }
            catch (Exception exception) when (exception is SocketException or IOException or DbException)
            {
                // Not up yet.
            }

            if (DateTime.UtcNow > until)
            {
                throw new InvalidOperationException($"{Name} does not start:\n{nodes[^1].Tail()}");
            }
        }
    }
}
