using System.Diagnostics;
using System.Globalization;
using System.Text;
using Loom.Bench.Cluster;

namespace Loom.Bench.Wan;

/// <summary>
/// What only relays between the members can measure: the packets that reads cause, and the pause of writes after a cut.
/// The other parts run without relays, because those cost CPU.
/// </summary>
internal static class WanLinksRun
{
    private const int Seconds = 10;
    private const int Trials = 3;

    public static async Task<int> RunAsync(
        Links links,
        string root,
        string output,
        string commandLine,
        CancellationToken token
    )
    {
        StringBuilder text = new();
        void Add(FormattableString line)
        {
            text.AppendLine(line.ToString(CultureInfo.InvariantCulture));
            Console.Error.WriteLine(line.ToString(CultureInfo.InvariantCulture));
        }

        Add($"`{commandLine}`\n");
        Add(
            $"Commit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. Three voters, each behind a relay. The leader is {links.Between(Links.Leader, links.Nearest)} ms from the nearest follower, and {links.Between(Links.Leader, links.Farthest)} ms from the farthest.\n"
        );
        Add(
            $"What the farthest member sends and receives, in the library and without writes. A packet is one read of a relay's socket.\n"
        );
        Add(
            $"| read leases | gets | gets that waited | seconds | packets | bytes | load average |\n|---|---|---|---|---|---|---|"
        );
        await CountAsync(links, Path.Combine(root, "count-on"), leases: true, Add, token);
        await CountAsync(links, Path.Combine(root, "count-off"), leases: false, Add, token);

        Add($"\nA cut drops all bytes to and from one member, and closes no connection. Each row is one trial.\n");
        Add(
            $"| fault, with leases on all members | longest pause of writes, ms | longest pause in 2 s from 3.5 s after it, ms | load average |\n|---|---|---|---|"
        );
        await CutAsync(links, root, "a holder", links.Farthest, Add, token);
        await CutAsync(links, root, "the leader", Links.Leader, Add, token);
        await File.WriteAllTextAsync(output + ".md", text.ToString(), token);
        return 0;
    }

    /// <summary>Heartbeats and renewals go on without readers. So the periods with gets lie between two idle ones.</summary>
    private static async Task CountAsync(
        Links links,
        string root,
        bool leases,
        Action<FormattableString> add,
        CancellationToken token
    )
    {
        using PeerRelays relays = new();
        await using LibraryReads cluster = await LibraryReads.OpenAsync(root, links, leases, token, relays);
        await cluster.WarmAsync();

        // Only the farthest member reads from here on. The leases of the others end after 30 durations.
        _ = await cluster.GetsAsync(100, leases ? 35 : 5);
        foreach (int perSecond in (int[])[0, 10, 1000, 0])
        {
            long began = Stopwatch.GetTimestamp();
            (long Packets, long Bytes) before = relays.TrafficOf(links.Farthest);
            Task period = Task.Delay(TimeSpan.FromSeconds(Seconds), token);
            Samples gets = await cluster.GetsAsync(perSecond, Seconds);
            await period;
            (long Packets, long Bytes) after = relays.TrafficOf(links.Farthest);
            add(
                $"| {(leases ? "on" : "off")} | {gets.Count:N0} | {gets.Waits:N0} | {Stopwatch.GetElapsedTime(began).TotalSeconds:0.0} | {after.Packets - before.Packets:N0} | {after.Bytes - before.Bytes:N0} | {LoadAverage()} |"
            );
        }

        cluster.RequireLeader();
        relays.RequireKnownCallers();
    }

    private static async Task CutAsync(
        Links links,
        string root,
        string who,
        int victim,
        Action<FormattableString> add,
        CancellationToken token
    )
    {
        for (int trial = 0; trial < Trials; trial++)
        {
            using PeerRelays relays = new();
            string directory = Path.Combine(root, $"cut-{victim}-{trial}");
            await using LoomNodePeer peer = new(directory, links.Milliseconds, WanReadsRun.WithLeases)
            {
                Relays = relays,
            };
            (double first, double later) = await NodeReads.PauseAsync(peer, links, () => relays.CutOff(victim), token);
            relays.RequireKnownCallers();
            add($"| {who} is cut off | {first:0} | {later:0} | {LoadAverage()} |");
        }
    }

    private static string LoadAverage() => File.ReadAllText("/proc/loadavg").Split(' ')[0];
}
