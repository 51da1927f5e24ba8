using System.Diagnostics;
using System.Globalization;
using Loom.Bench.Cluster;

namespace Loom.Bench.Embedded;

/// <summary>Three applications with the library.</summary>
internal sealed class EmbeddedPeer(string root) : ConsolePeer(root)
{
    public override string Name => "Loom library";

    public override string Meaning => "flushed on a majority, applied where it was asked";

    protected override bool LoadOnLeaderOnly => false;

    public override bool Supports(string operation) => false;

    public async Task<double> NumberAsync(int node, string question) =>
        double.Parse(
            await AskAsync(node, question)
                ?? throw new InvalidOperationException($"a node has ended: {Node(node).Tail()}"),
            CultureInfo.InvariantCulture
        );

    /// <summary>The callers are spread over <paramref name="nodes"/>.</summary>
    public async Task<PutCost> PutAsync(int[] nodes, int callers, int batch, TimeSpan time)
    {
        double[] before = await AllocatedAsync();
        double cpu = Nodes.Sum(node => node.CpuSeconds());
        long began = Stopwatch.GetTimestamp();
        double[] counts = await Task.WhenAll(
            nodes.Select(
                (node, i) =>
                    NumberAsync(node, $"put {(callers + i) / nodes.Length} {batch} {(int)time.TotalMilliseconds}")
            )
        );
        double puts = counts.Sum();
        double rate = puts / Stopwatch.GetElapsedTime(began).TotalSeconds;
        cpu = Nodes.Sum(node => node.CpuSeconds()) - cpu;
        return new(rate, cpu * 1e6 / puts, [.. (await AllocatedAsync()).Select((now, i) => (now - before[i]) / puts)]);
    }

    protected override IEnumerable<string> NodeArguments(int index, int[] ports, string directory) =>
        [EmbeddedNode.Role, directory, index.ToString(CultureInfo.InvariantCulture), string.Join(',', ports)];

    private Task<double[]> AllocatedAsync() =>
        Task.WhenAll(Enumerable.Range(0, Nodes.Count).Select(node => NumberAsync(node, "allocated")));
}

/// <param name="PerSecond">Puts a second.</param>
/// <param name="CpuMicroseconds">Of all three processes, for a put.</param>
/// <param name="Bytes">What each process has allocated for a put.</param>
internal sealed record PutCost(double PerSecond, double CpuMicroseconds, double[] Bytes);
