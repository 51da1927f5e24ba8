using System.Globalization;
using System.Text;
using Loom.Bench.Cluster;

namespace Loom.Bench.Wan;

/// <summary>
/// What read leases for one prefix cost a put, outside of that prefix and inside. Two clusters run side by side, one
/// without leases and one in which each member holds a lease, and they take turns for each put.
/// </summary>
internal sealed class LeasedPrefixesRun(LoomStore[] plain, LoomStore[] leased)
{
    private const string Prefix = "config/";
    private const int WarmUpPuts = 20;
    private const int Puts = 100;

    private static readonly byte[] Value = new byte[256];

    /// <summary>Runs only this part of the benchmark "wan", which needs neither etcd nor the native node.</summary>
    public static async Task<int> RunAsync(
        Links links,
        string root,
        string output,
        string commandLine,
        CancellationToken token
    )
    {
        string table = await MeasureAsync(links, root, token);
        string origin = string.Create(
            CultureInfo.InvariantCulture,
            $"`{commandLine}`\n\nCommit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}."
        );
        await Report.WriteAsync(output, $"{origin}\n\n{table}", token);
        return 0;
    }

    public static async Task<string> MeasureAsync(Links links, string root, CancellationToken token)
    {
        List<LoomStore> opened = [];
        try
        {
            opened.AddRange(await LibraryReads.OpenStoresAsync(Path.Combine(root, "plain"), links, false, [], token));
            opened.AddRange(
                await LibraryReads.OpenStoresAsync(Path.Combine(root, "prefix"), links, true, [Prefix], token)
            );
            return await new LeasedPrefixesRun([.. opened[..3]], [.. opened[3..]]).TableAsync(links, token);
        }
        finally
        {
            await Task.WhenAll(opened.Select(store => store.DisposeAsync().AsTask()));
        }
    }

    private static bool HasLeaderInPlace(LoomStore[] stores) =>
        stores[Links.Leader].Status.Raft.Role == ReplicaRole.Leader;

    private static async Task MoveLeaderAsync(LoomStore[] stores, CancellationToken token)
    {
        await stores[0].ReadBarrierAsync(token);
        LoomStore leader = stores.First(store => store.Status.Raft.Role == ReplicaRole.Leader);
        await leader.Cluster.TransferLeadershipAsync(stores[Links.Leader].Status.Raft.MemberId, token);
    }

    private static Task PutAsync(Samples samples, LoomStore store, string key) =>
        samples.TimeAsync(() => new ValueTask<Revision>(store.PutAsync(Encoding.UTF8.GetBytes(key), Value)));

    private async Task<string> TableAsync(Links links, CancellationToken token)
    {
        await MoveLeaderAsync(plain, token);
        await MoveLeaderAsync(leased, token);
        _ = await RoundAsync(links.Farthest, WarmUpPuts, token);

        StringBuilder text = new();
        text.AppendLine(
                CultureInfo.InvariantCulture,
                $"Three voters, and read leases for the prefix `{Prefix}` that all three hold. The leader is {links.Between(Links.Leader, links.Nearest)} ms from the nearest follower, and {links.Between(Links.Leader, links.Farthest)} ms from the farthest. Each time is the median of {Puts} puts of 256 B, one at a time, in ms."
            )
            .AppendLine()
            .AppendLine("| put at | without leases | outside of the prefix | ratio | inside the prefix | ratio |")
            .AppendLine("|---|---|---|---|---|---|");
        (string, int)[] entrances =
        [
            ("the leader", Links.Leader),
            ("the nearest follower", links.Nearest),
            ("the farthest follower", links.Farthest),
        ];
        foreach ((string where, int member) in entrances)
        {
            (double without, double outside, double inside) = await RoundAsync(member, Puts, token);
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $"| {where} | {without:0.0} | {outside:0.0} | {outside / without:0.00} | {inside:0.0} | {inside / without:0.00} |"
            );
        }

        return text.ToString();
    }

    private async Task<(double Without, double Outside, double Inside)> RoundAsync(
        int member,
        int puts,
        CancellationToken token
    )
    {
        Samples without = new();
        Samples outside = new();
        Samples inside = new();
        for (int i = 0; i < puts; i++)
        {
            await PutAsync(without, plain[member], $"orders/{i}");
            await HoldLeasesAsync(token);
            await PutAsync(outside, leased[member], $"orders/{i}");
            await PutAsync(inside, leased[member], $"{Prefix}{i}");
        }

        if (!HasLeaderInPlace(plain) || !HasLeaderInPlace(leased))
        {
            throw new InvalidOperationException("The leader has changed, so the ratios would be wrong. Run again.");
        }

        return (without.Quantile(0.5) / 1000, outside.Quantile(0.5) / 1000, inside.Quantile(0.5) / 1000);
    }

    /// <summary>Reads on each member until all hold a lease. Without holders, a put would be fast for the wrong reason.</summary>
    private async Task HoldLeasesAsync(CancellationToken token)
    {
        for (int attempt = 0; attempt < 1200; attempt++)
        {
            await Task.WhenAll(leased.Select(store => store.GetAsync($"{Prefix}rate", token).AsTask()));
            if (leased.All(store => store.Status.Raft.HoldsReadLease))
            {
                return;
            }

            await Task.Delay(100, token);
        }

        throw new InvalidOperationException("A member got no read lease. Run again on a quieter machine.");
    }
}
