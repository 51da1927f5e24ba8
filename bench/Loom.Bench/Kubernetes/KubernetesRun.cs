using System.Globalization;
using System.Text;
using Loom.Bench.Cluster;

namespace Loom.Bench.Kubernetes;

/// <summary>
/// A real kube-apiserver on etcd and on Loom, in turn: what creating objects costs the store, and how soon an API
/// server is ready with them after <c>kill -9</c>.
/// </summary>
internal static class KubernetesRun
{
    private const int Slices = 10;
    private const int Trials = 7;

    public static async Task<int> RunAsync(
        int objects,
        string root,
        string output,
        string commandLine,
        CancellationToken token
    )
    {
        await using EtcdPeer etcd = new(Path.Combine(root, "etcd"));
        await using LoomNodePeer loom = new(Path.Combine(root, "loom")) { Title = "Loom" };
        using ControlPlane onEtcd = new(etcd, Path.Combine(root, "on-etcd")),
            onLoom = new(loom, Path.Combine(root, "on-loom"));
        Side[] sides = [new(onEtcd), new(onLoom)];
        foreach (Side side in sides)
        {
            await side.Plane.Store.StartAsync(token);
            await side.Plane.StartAsync(token);
        }

        foreach (int[] slice in Enumerable.Range(0, objects).Chunk((objects + Slices - 1) / Slices))
        {
            foreach (Side side in sides)
            {
                side.Slices.Add(await side.Plane.CreateAsync(slice, token));
                Console.Error.WriteLine($"{side.Plane.Store.Name}: {slice[^1] + 1} objects, {side.Slices[^1]}");
            }
        }

        Array.ForEach(sides, side => side.Plane.Kill());
        for (int trial = 0; trial < Trials; trial++)
        {
            foreach (Side side in sides)
            {
                // The members finish what the step before has left them.
                await Task.Delay(TimeSpan.FromSeconds(1), token);
                side.Starts.Add(await side.Plane.StartAsync(token));
                side.Plane.Kill();
                Console.Error.WriteLine($"{side.Plane.Store.Name}: {side.Starts[^1]}");
            }
        }

        string table = Table(objects, sides[0], sides[1]);
        string text = string.Create(
            CultureInfo.InvariantCulture,
            $"`{commandLine}`\n\nCommit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. Three members and one kube-apiserver. {ControlPlane.Clients} clients create ConfigMaps of {ControlPlane.ValueBytes} B, in {Slices} slices in turn. Restarts: the median of {Trials} in turn, with the least and the most.\n\n{table}"
        );
        Directory.CreateDirectory(Path.GetDirectoryName(output) ?? ".");
        await File.WriteAllTextAsync(output + ".md", text, token);
        await Page.FillAsync(output, "kubernetes", table, token);
        Console.WriteLine(text);
        return 0;
    }

    private static string Table(int objects, Side etcd, Side loom)
    {
        StringBuilder table = new();
        table
            .AppendLine(
                CultureInfo.InvariantCulture,
                $"| {objects:N0} objects, in seconds | {etcd.Plane.Store.Name} | Loom | Loom / etcd |"
            )
            .AppendLine("|---|---|---|---|");
        Row("creating them", side => [side.Slices.Sum(slice => slice.Elapsed)]);
        Row("CPU of the three members for that", side => [side.Slices.Sum(slice => slice.StoreCpu)]);
        Row("a restarted API server passes `/readyz`", side => side.Starts.Select(start => start.Ready));
        Row("it also has all objects in its cache", side => side.Starts.Select(start => start.Cached));
        Row("CPU of the three members for that start", side => side.Starts.Select(start => start.StoreCpu));
        return table.ToString();

        void Row(string title, Func<Side, IEnumerable<double>> of)
        {
            double[] theirs = [.. of(etcd).Order()],
                ours = [.. of(loom).Order()];
            table.AppendLine(
                CultureInfo.InvariantCulture,
                $"| {title} | {Cell(theirs)} | {Cell(ours)} | {Median(ours) / Median(theirs):0.00} |"
            );
        }
    }

    private static double Median(double[] sorted) => sorted[sorted.Length / 2];

    private static string Cell(double[] sorted) =>
        sorted.Length == 1
            ? string.Create(CultureInfo.InvariantCulture, $"{sorted[0]:0.0}")
            : string.Create(
                CultureInfo.InvariantCulture,
                $"{Median(sorted):0.00} ({sorted[0]:0.00} to {sorted[^1]:0.00})"
            );

    private sealed record Side(ControlPlane Plane)
    {
        public List<(double Elapsed, double StoreCpu)> Slices { get; } = [];

        public List<ApiServerStart> Starts { get; } = [];
    }
}
