using System.Diagnostics;
using System.Globalization;
using Loom.Bench.Cluster;

namespace Loom.Bench.Embedded;

/// <summary>Three applications with the library.</summary>
/// <param name="root">Of their data.</param>
/// <param name="build">The Loom.Bench.dll that they run. Null: this one.</param>
/// <param name="number">Of that build in a run.</param>
/// <param name="trips">Round trips in ms: east-west, west-south, east-south.</param>
internal sealed class EmbeddedPeer(string root, string? build, int number, string trips) : ConsolePeer(root, build)
{
    public int Number => number;

    public override string Name => "Loom library";

    public override string Meaning => "flushed on a majority, applied where it was asked";

    protected override bool LoadOnLeaderOnly => false;

    public override bool Supports(string operation) => false;

    public async Task<double[]> NumbersAsync(int node, string question) =>
        await AskAsync(node, question) is { } line
            ? [.. line.Split(' ').Select(word => double.Parse(word, CultureInfo.InvariantCulture))]
            : throw new InvalidOperationException($"a node has ended: {Node(node).Tail()}");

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
        [EmbeddedNode.Role, directory, index.ToString(CultureInfo.InvariantCulture), string.Join(',', ports), trips];

    private async Task<double> NumberAsync(int node, string question) => (await NumbersAsync(node, question))[0];

    private Task<double[]> AllocatedAsync() =>
        Task.WhenAll(Enumerable.Range(0, Nodes.Count).Select(node => NumberAsync(node, "allocated")));
}

/// <param name="PerSecond">Puts a second.</param>
/// <param name="CpuMicroseconds">Of all three processes, for a put.</param>
/// <param name="Bytes">What each process has allocated for a put.</param>
internal sealed record PutCost(double PerSecond, double CpuMicroseconds, double[] Bytes);
