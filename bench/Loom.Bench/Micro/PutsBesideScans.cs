using System.Diagnostics;
using Loom.Bench.Wide.Records;
using static System.FormattableString;

namespace Loom.Bench.Micro;

/// <summary><c>micro scans [RECORDS]</c>: the longest put of one member, alone and while four callers scan all its tickets.</summary>
internal static class PutsBesideScans
{
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(10);

    public static Task<int> RunAsync(int records) =>
        Program.WithRootAsync(Directory.CreateTempSubdirectory("loom-scans-").FullName, async directory =>
        {
            await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory });
            MapTable<Ticket> tickets = new(store, "tickets");
            await tickets.LoadAsync(
                Enumerable.Range(0, records).Select(number => Item.Create<Ticket>(number, records))
            );
            Console.WriteLine("| scans | puts | longest put, ms |");
            Console.WriteLine("|---|---|---|");
            foreach (int scans in (int[])[0, 4])
            {
                List<double> puts = await TimePutsAsync(tickets.Map, records, scans);
                Console.WriteLine(Invariant($"| {scans} | {puts.Count:N0} | {puts.Max():N0} |"));
            }

            return 0;
        });

    /// <summary>Returns the milliseconds of each put.</summary>
    private static async Task<List<double>> TimePutsAsync(LoomMap<Guid, Ticket> tickets, int records, int scans)
    {
        Stopwatch clock = Stopwatch.StartNew();
        Task scanning = Task.WhenAll(Enumerable.Range(0, scans).Select(_ => Task.Run(ScanAsync)));
        List<double> puts = [];
        while (clock.Elapsed < Duration)
        {
            Ticket ticket = Item.Create<Ticket>(records, records);
            TimeSpan start = clock.Elapsed;
            await tickets.PutAsync(ticket.Id, ticket);
            puts.Add((clock.Elapsed - start).TotalMilliseconds);
        }

        await scanning;
        return puts;

        async Task ScanAsync()
        {
            while (clock.Elapsed < Duration)
            {
                await tickets.LongCountAsync(ticket => ticket.Amount > Item.MaxAmount / 2);
            }
        }
    }
}
