using System.Globalization;
using System.Text.Json;
using Loom.TestSupport;

namespace Loom.Bench.Cluster;

/// <summary>
/// Child processes of this bench, usually three, that hold a node each and are talked to over standard input (see
/// <see cref="NodeConsole"/>).
/// </summary>
internal abstract class ConsolePeer(string root, string? build = null, int count = 3) : IPeer
{
    private readonly ChildProcess?[] nodes = new ChildProcess?[count];
    private int[] ports = [];

    public abstract string Name { get; }

    public abstract string Meaning { get; }

    /// <summary>Only the leader takes writes; else the clients are spread over the three processes.</summary>
    protected abstract bool LoadOnLeaderOnly { get; }

    public abstract bool Supports(string operation);

    protected abstract IEnumerable<string> NodeArguments(int index, int[] ports, string directory);

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        Directory.CreateDirectory(root);
        ports = FreePorts.Take(6);
        for (int i = 0; i < nodes.Length; i++)
        {
            await StartNodeAsync(i);
        }

        await LeaderAsync(cancellationToken);
    }

    public IReadOnlyList<ChildProcess> Nodes => [.. nodes.OfType<ChildProcess>()];

    public ChildProcess Node(int index) => nodes[index] ?? throw new InvalidOperationException("not started");

    public async Task StartNodeAsync(int index)
    {
        string directory = Path.Combine(root, "n" + (index + 1).ToString(CultureInfo.InvariantCulture));
        Directory.CreateDirectory(directory);
        nodes[index]?.Dispose();
        ChildProcess node = ChildProcess.OfRole(NodeArguments(index, ports, directory), build);
        nodes[index] = node;
        string? line = await node.ReadLineAsync().WaitAsync(TimeSpan.FromSeconds(60));
        if (line != "started")
        {
            throw new InvalidOperationException($"{Name}: node {index + 1} did not start: {line}\n{node.Tail()}");
        }
    }

    public Task<int> LeaderAsync() => LeaderAsync(CancellationToken.None);

    /// <summary>Index of the node that leads, once one does.</summary>
    public async Task<int> LeaderAsync(CancellationToken cancellationToken, params int[] among)
    {
        DateTime until = DateTime.UtcNow.AddSeconds(30);
        while (DateTime.UtcNow < until)
        {
            foreach (int i in among.Length == 0 ? Enumerable.Range(0, count) : among)
            {
                if (await AskAsync(i, "leader") == "yes")
                {
                    return i;
                }
            }

            await Task.Delay(50, cancellationToken);
        }

        throw new InvalidOperationException($"{Name}: no leader after 30 s\n{Node(0).Tail()}");
    }

    public async Task<string?> AskAsync(int index, string line)
    {
        Node(index).Say(line);
        return await Node(index).ReadLineAsync();
    }

    public async Task<LoadResult> RunAsync(LoadSpec spec, CancellationToken cancellationToken)
    {
        int[] entries = LoadOnLeaderOnly || spec.Clients < 3 ? [await LeaderAsync(cancellationToken)] : [0, 1, 2];
        string?[] responses = await Task.WhenAll(
            entries.Select(
                (n, i) =>
                    AskAsync(
                        n,
                        "load "
                            + JsonSerializer.Serialize(spec with { Clients = Share(spec.Clients, entries.Length, i) })
                    )
            )
        );
        HdrHistogram.LongHistogram latency = ClosedLoop.NewHistogram();
        double rate = 0;
        long calls = 0;
        long errors = 0;
        foreach (string? response in responses)
        {
            NodeLoad load = JsonSerializer.Deserialize<NodeLoad>(response!)!;
            rate += load.OpsPerSecond;
            calls += load.Calls;
            errors += load.Errors;
            load.Latency.AddTo(latency);
        }

        return new LoadTotals(rate, latency, calls, errors, 0).ToResult(Name, spec);
    }

    public ValueTask DisposeAsync()
    {
        for (int i = 0; i < nodes.Length; i++)
        {
            nodes[i]?.Dispose();
            nodes[i] = null;
        }

        GC.SuppressFinalize(this);
        return default;
    }

    private static int Share(int clients, int parts, int part) => (clients / parts) + (part < clients % parts ? 1 : 0);
}
