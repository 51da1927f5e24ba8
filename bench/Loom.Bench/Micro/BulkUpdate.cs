using System.Globalization;
using Loom.Bench.Bank;
using Loom.Bench.Cluster;
using static System.FormattableString;

namespace Loom.Bench.Micro;

/// <summary>
/// <c>micro update [RECORDS]</c>: the CPU time of a named <c>UpdateInStepsAsync</c> whose process is killed twice, against
/// that of <c>LoadAsync</c> for the same records. Each call runs in a new process with one member. Its time counts from
/// the call on, and the time to open the store again is shown apart.
/// </summary>
internal static class BulkUpdate
{
    public const string Role = "update-node";

    public static async Task<int> RunAsync(int records)
    {
        Console.WriteLine("| indexes | load, s | update, s | ratio | two restarts, s | records not changed once |");
        Console.WriteLine("|---|---|---|---|---|---|");
        double wrong = await CompareAsync(records, indexes: 0);
        wrong += await CompareAsync(records, indexes: 2);
        return wrong == 0 ? 0 : 1;
    }

    /// <summary>Makes one call in a child process. Each line of its output has a count, and two CPU times in seconds.</summary>
    public static async Task<int> RunNodeAsync(string directory, string call, int records, int indexes)
    {
        await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory });
        LoomMap<long, Account> accounts = store.Map<long, Account>("accounts");
        if (indexes > 0)
        {
            accounts.AddIndex("customer", account => account.Customer);
            accounts.AddIndex("balance", account => account.Balance);
        }

        // The load must not pay for making its records, so it varies a few that are made before.
        Account[] models = [.. Enumerable.Range(0, 1000).Select(id => Account.Open(id, records))];
        await store.ReadBarrierAsync();
        CpuLines lines = new();
        long count = call switch
        {
            "load" => await accounts.LoadAsync(
                Enumerable
                    .Range(0, records)
                    .Select(id => models[id % 1000] with { Id = id, Balance = Account.OpeningBalance(id) }),
                account => account.Id
            ),
            "update" => await accounts.UpdateInStepsAsync(account => account.Post(1), name: "post", lines),
            _ => await accounts.Where(account => account.Postings == 1).CountAsync(),
        };
        lines.Report(count);
        return 0;
    }

    private static async Task<double> CompareAsync(int records, int indexes)
    {
        string directory = Directory.CreateTempSubdirectory("loom-bench-").FullName;
        Line load = await RunUntilAsync("load", long.MaxValue);
        Line[] lives =
        [
            await RunUntilAsync("update", records / 3),
            await RunUntilAsync("update", 2 * records / 3),
            await RunUntilAsync("update", long.MaxValue),
        ];
        double wrong = records - (await RunUntilAsync("count", long.MaxValue)).Count;
        Directory.Delete(directory, recursive: true);

        double update = lives.Sum(life => life.Call);
        double restarts = lives[1].Start + lives[2].Start;
        Console.WriteLine(
            Invariant(
                $"| {indexes} | {load.Call:F1} | {update:F1} | {update / load.Call:F2} | {restarts:F1} | {wrong} |"
            )
        );
        return wrong;

        async Task<Line> RunUntilAsync(string call, long killAt)
        {
            using ChildProcess child = ChildProcess.OfRole([
                Role,
                directory,
                call,
                Invariant($"{records}"),
                Invariant($"{indexes}"),
            ]);
            Line? last = null;
            while (await child.ReadLineAsync() is { } text)
            {
                double[] numbers =
                [
                    .. text.Split(' ').Select(part => double.Parse(part, CultureInfo.InvariantCulture)),
                ];
                last = new(numbers[0], numbers[1], numbers[2]);
                if (last.Count >= killAt)
                {
                    child.Kill();
                    return last;
                }
            }

            return await child.WaitForExitAsync() == 0 ? last! : throw new InvalidOperationException(child.Tail());
        }
    }

    private sealed record Line(double Count, double Start, double Call);

    private sealed class CpuLines : IProgress<long>
    {
        private readonly double start = Environment.CpuUsage.TotalTime.TotalSeconds;

        public void Report(long value) =>
            Console.WriteLine(Invariant($"{value} {start} {Environment.CpuUsage.TotalTime.TotalSeconds - start}"));
    }
}
