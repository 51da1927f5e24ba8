using System.Globalization;
using System.Text;

namespace Loom.Bench.Cluster;

/// <summary>
/// What <c>cluster</c> is to show of the node, beside etcd in the same run.
/// </summary>
internal static class Goals
{
    private const string Loom = "Loom gRPC";

    private static readonly (string Operation, string Name, (int Clients, double Least)[] Ratios)[] Ratios =
    [
        ("put", "put", [(1, 1.6), (32, 2.6), (256, 3.5)]),
        ("get", "linearizable get", [(1, 2.2), (32, 4), (256, 4)]),
        ("cas", "compare-and-set", [(32, 3), (256, 4)]),
        ("page", "a page of 100 keys", [(32, 3)]),
        (StockLoad.Put, "put with a stock gRPC client", [(1, 1), (32, 1), (256, 1)]),
        (StockLoad.Get, "get with a stock gRPC client", [(1, 1), (32, 1), (256, 1)]),
        ("renew", "renewals of leases on 32 streams", [(1024, 5)]),
    ];

    private static readonly (string What, int Clients, double Most, Func<ServerUse, double> Of)[] Costs =
    [
        ("context switches of the leader for a put", 1, 15, use => use.Switches[0]),
        ("context switches of a follower for a put", 1, 10, use => use.Switches.Skip(1).Average()),
        ("context switches of all members for a put", 32, 4, use => use.Switches.Sum()),
        ("CPU of all members for a put, µs", 32, 80, use => use.CpuSeconds.Sum() * 1e6),
        ("CPU of all members for a put, µs", 256, 30, use => use.CpuSeconds.Sum() * 1e6),
    ];

    /// <summary>A row for each goal whose cells were measured.</summary>
    /// <param name="baseline">The peer that ratios are to.</param>
    /// <param name="others">Stores that Loom is to be ahead of with puts.</param>
    /// <param name="results">Of one run.</param>
    public static string Table(string baseline, IEnumerable<string> others, IReadOnlyList<LoadResult> results)
    {
        StringBuilder text = new();
        text.AppendLine("| what | clients | goal | measured | Loom | the other |")
            .AppendLine("|---|---|---|---|---|---|");
        foreach ((string operation, string name, (int Clients, double Least)[] ratios) in Ratios)
        {
            foreach ((int clients, double least) in ratios)
            {
                AddRatio(name, operation, clients, least, baseline);
            }
        }

        foreach (string other in others)
        {
            AddRatio($"put, beside {other}", "put", 32, 1, other);
            AddRatio($"put, beside {other}", "put", 256, 1, other);
        }

        foreach ((string what, int clients, double most, Func<ServerUse, double> of) in Costs)
        {
            if (Both("put", clients, baseline) is ({ Servers: { } ours } mine, { Servers: { } theirs } other))
            {
                double cost = of(ours) / mine.Calls;
                text.AppendLine(
                    CultureInfo.InvariantCulture,
                    $"| {what} | {clients} | ≤ {most} | {Judged($"{cost:0.0}", cost <= most)} | | {of(theirs) / other.Calls:0.0} |"
                );
            }
        }

        return text.ToString();

        void AddRatio(string name, string operation, int clients, double least, string peer)
        {
            if (Both(operation, clients, peer) is (LoadResult ours, LoadResult theirs))
            {
                double ratio = ours.OpsPerSecond / theirs.OpsPerSecond;
                text.AppendLine(
                    CultureInfo.InvariantCulture,
                    $"| {name} | {clients} | ≥ {least} × | {Judged($"{Math.Floor(ratio * 100) / 100:0.00} ×", ratio >= least)} | {Of(ours)} | {Of(theirs)} |"
                );
            }
        }

        (LoadResult Ours, LoadResult Theirs)? Both(string operation, int clients, string peer) =>
            Find(Loom, operation, clients) is { } ours && Find(peer, operation, clients) is { } theirs
                ? (ours, theirs)
                : null;

        LoadResult? Find(string peer, string operation, int clients) =>
            results.FirstOrDefault(r => r.Peer == peer && r.Operation == operation && r.Clients == clients);
    }

    private static string Of(LoadResult result) =>
        string.Create(CultureInfo.InvariantCulture, $"{result.OpsPerSecond:N0}/s, p99 {result.P99Milliseconds:0.0} ms");

    private static string Judged(FormattableString measured, bool isReached)
    {
        string text = measured.ToString(CultureInfo.InvariantCulture);
        return isReached ? text : $"**{text}: missed**";
    }
}
