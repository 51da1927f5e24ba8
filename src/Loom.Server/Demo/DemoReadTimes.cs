using System.Diagnostics;
using Loom.Client.Protos.Admin;

namespace Loom.Server.Demo;

/// <summary>
/// The median time of a linearizable read in one datacenter, in ms, without read leases and with them.
/// </summary>
internal sealed record ReadTime(string Datacenter, double Without, double With);

/// <summary>
/// Times linearizable reads on the voter of each datacenter, turns read leases on, and times them again.
/// </summary>
internal sealed class DemoReadTimes(DemoCluster cluster, IDemoView view)
{
    /// <summary>
    /// How long the demo reads before it times the reads, because a member gets its read lease only after a few
    /// heartbeats.
    /// </summary>
    private static readonly TimeSpan WarmUp = TimeSpan.FromMilliseconds(700);

    /// <summary>
    /// How long reads are timed. On loopback that is hundreds of reads, so a pause of a busy machine does not move the
    /// median.
    /// </summary>
    private static readonly TimeSpan Counted = TimeSpan.FromMilliseconds(800);

    public async Task<IReadOnlyList<ReadTime>> RunAsync(CancellationToken token)
    {
        view.Event("timing linearizable reads, first without read leases and then with them");
        DemoNode[] voters = [.. cluster.Nodes.Where(node => !node.IsStandby)];
        double[] without = await Task.WhenAll(voters.Select(node => MedianAsync(node, token)));
        await TurnLeasesOnAsync(token);
        double[] with = await Task.WhenAll(voters.Select(node => MedianAsync(node, token)));
        return [.. voters.Select((node, i) => new ReadTime(node.Datacenter, without[i], with[i]))];
    }

    public async Task TurnLeasesOnAsync(CancellationToken token)
    {
        ChangeSettingRequest on = new() { Name = "read-leases", Value = "on" };
        await cluster
            .Nodes[0]
            .CallAsync((invoker, options) => new Cluster.ClusterClient(invoker).ChangeSettingAsync(on, options), token);
    }

    private static async Task<double> MedianAsync(DemoNode node, CancellationToken token)
    {
        List<double> times = [];
        long began = Stopwatch.GetTimestamp();
        while (times.Count == 0 || Stopwatch.GetElapsedTime(began) < WarmUp + Counted)
        {
            long sent = Stopwatch.GetTimestamp();
            await node.Client.RangeAsync(KeyRange.Single("greeting"), ReadConsistency.Linearizable, token);
            if (Stopwatch.GetElapsedTime(began, sent) > WarmUp)
            {
                times.Add(Stopwatch.GetElapsedTime(sent).TotalMilliseconds);
            }
        }

        return times.Order().ElementAt(times.Count / 2);
    }
}
