using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Loom.Bench.Cluster;

namespace Loom.Bench.Others;

/// <summary>
/// A store that is no etcd: three processes, of which one takes writes unless the store says otherwise.
/// It is measured with puts alone.
/// </summary>
internal abstract class OtherPeer(string root, int portsPerNode = 1) : IPeer
{
    private const int NodeCount = 3;
    private const int ReceiveTimeoutMilliseconds = 20_000;
    private readonly int[] ports = Cluster.Ports.Free(NodeCount * portsPerNode);
    private readonly List<Socket> sockets = [];
    private readonly List<ChildProcess> nodes = [];

    public abstract string Name { get; }

    public abstract string Meaning { get; }

    public virtual IReadOnlyList<ChildProcess> Nodes => nodes;

    /// <summary>Where the nodes listen for clients.</summary>
    protected int[] Ports => ports[..NodeCount];

    public bool Supports(string operation) => operation == "put";

    public virtual Task<int> LeaderAsync() => Task.FromResult(0);

    public abstract Task StartAsync(CancellationToken cancellationToken);

    /// <summary>Creates the keys before anything is measured, if the store needs that.</summary>
    public virtual void LoadKeys(int keys, int valueSize) { }

    public async Task<LoadResult> RunAsync(LoadSpec spec, CancellationToken cancellationToken)
    {
        while (sockets.Count < spec.Clients)
        {
            sockets.Add(Connect());
        }

        Socket[] used = [.. sockets.Take(spec.Clients)];
        byte[] request = Put(Key(0), new byte[spec.ValueSize]);
        LoadTotals totals = await Task.Factory.StartNew(
            () => SocketClients.Run(used, spec, request, IsWhole, ErrorOf),
            TaskCreationOptions.LongRunning
        );
        return totals.ToResult(Name, spec);
    }

    public ValueTask DisposeAsync()
    {
        sockets.ForEach(socket => socket.Dispose());
        nodes.ForEach(node => node.Dispose());
        GC.SuppressFinalize(this);
        return default;
    }

    /// <summary>The bytes of a put that is answered when it is as safe as <see cref="Meaning"/> says.</summary>
    protected abstract byte[] Put(string key, byte[] value);

    protected abstract bool IsWhole(ReadOnlySpan<byte> response);

    /// <summary>Why a whole response is a failure, or null. The load counts the error and goes on.</summary>
    protected virtual string? ErrorOf(ReadOnlySpan<byte> response) => null;

    protected static string Key(int number) => Encoding.ASCII.GetString(EtcdApiPeer.Key(number).Span);

    /// <summary>Port 0 of a node is for clients; the others are for the other nodes.</summary>
    protected int PortOf(int index, int number) => ports[(number * NodeCount) + index];

    protected void Require(string packages, params string[] files)
    {
        if (files.FirstOrDefault(file => !File.Exists(file)) is { } missing)
        {
            throw new InvalidOperationException(
                $"{Name} needs {missing}. Run 'apt-get install {packages}', or leave this store out of --peers."
            );
        }
    }

    protected string DirectoryOf(int index) => Path.Combine(root, $"n{index + 1}");

    protected void StartNode(int index, string file, IEnumerable<string> arguments) =>
        nodes.Add(ChildProcess.Start(file, arguments, DirectoryOf(index) + ".log"));

    /// <summary>A connection that is ready for <see cref="Put"/>.</summary>
    protected virtual Socket Connect() => Dial(0);

    /// <summary>A connection to a node, after the greeting that its protocol asks for.</summary>
    protected Socket Dial(int index, Action<Socket>? greet = null)
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
        {
            NoDelay = true,
            ReceiveTimeout = ReceiveTimeoutMilliseconds,
        };
        try
        {
            socket.Connect(IPAddress.Loopback, Ports[index]);
            greet?.Invoke(socket);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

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

    /// <summary>Sends and waits for the whole response.</summary>
    protected static string Ask(Socket socket, byte[] request, Func<string, bool> isWhole)
    {
        socket.Send(request);
        byte[] buffer = new byte[4096];
        StringBuilder response = new();
        while (!isWhole(response.ToString()))
        {
            int read = socket.Receive(buffer);
            if (read == 0)
            {
                throw new IOException($"the server closed the connection after: {response}");
            }

            response.Append(Encoding.Latin1.GetString(buffer, 0, read));
        }

        return response.ToString();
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
            catch (Exception exception) when (exception is SocketException or IOException)
            {
                // Not up yet.
            }

            if (DateTime.UtcNow > until)
            {
                throw new InvalidOperationException($"{Name} does not start; see {root}");
            }
        }
    }
}
