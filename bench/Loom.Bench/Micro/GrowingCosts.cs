using System.Globalization;

namespace Loom.Bench.Micro;

/// <summary>
/// <c>micro growth</c>: what a protected count and a resumed watch cost on a small and on a large map, and how much of
/// what the log writes is zeros. It runs one member, on Linux.
/// </summary>
internal static class GrowingCosts
{
    public static async Task<int> RunAsync()
    {
        string directory = Directory.CreateTempSubdirectory("loom-bench-").FullName;
        await using (LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory }))
        {
            await CountAsync(store);
            await ResumeAsync(store);
            await WriteZerosAsync(store, callers: 64, puts: 300_000);
            await WriteZerosAsync(store, callers: 1, puts: 60_000);
        }

        Directory.Delete(directory, recursive: true);
        return 0;
    }

    private static async Task CountAsync(LoomStore store)
    {
        foreach (int size in (int[])[100, 100_000])
        {
            LoomMap<int, int> map = await FillAsync(store, size);
            double cost = await MedianCpuAsync(rounds: 301, () =>
                store.CommitAsync(async t => t.Put("count", await map.CountAsync()))
            );
            Console.WriteLine($"a transaction that counts {size:N0} records: {cost:N0} µs of CPU");
        }
    }

    private static async Task ResumeAsync(LoomStore store)
    {
        LoomMap<int, int>[] maps = [await FillAsync(store, 1000), await FillAsync(store, 20_000)];
        Revision from = (await store.ReadBarrierAsync()).Next;
        await PutAsync(store, callers: 64, puts: 100_000);
        foreach (LoomMap<int, int> map in maps)
        {
            await map.PutAsync(1, -1);
            double cost = await MedianCpuAsync(rounds: 21, async () =>
            {
                await foreach (LoomChangeSet<int, int> _ in map.WatchAsync(from))
                {
                    break;
                }
            });
            Console.WriteLine($"resuming a watch of {await map.CountAsync():N0} records: {cost:N0} µs of CPU");
        }
    }

    private static async Task WriteZerosAsync(LoomStore store, int callers, int puts)
    {
        // The log must first grow to the length that this load needs.
        await PutAsync(store, callers, puts / 2);
        long zerosBefore = BytesWrittenBy("loom log ahead");
        long batchesBefore = BytesWrittenBy("loom log");
        await PutAsync(store, callers, puts);
        long zeros = BytesWrittenBy("loom log ahead") - zerosBefore;
        long all = zeros + BytesWrittenBy("loom log") - batchesBefore;
        Console.WriteLine($"the log under {callers} callers: {all >> 20} MiB, {(double)zeros / all:P0} of it zeros");
    }

    private static async Task<LoomMap<int, int>> FillAsync(LoomStore store, int size)
    {
        LoomMap<int, int> map = new(store, $"of{size}");
        await map.LoadAsync(Enumerable.Range(0, size), number => number);
        return map;
    }

    private static Task PutAsync(LoomStore store, int callers, int puts)
    {
        byte[][] keys = BenchKeys.Make(1000);
        byte[] value = new byte[1000];
        ParallelOptions options = new() { MaxDegreeOfParallelism = callers };
        return Parallel.ForAsync(0, puts, options, async (i, token) =>
            await store.PutAsync(keys[i % keys.Length], value, cancellationToken: token)
        );
    }

    private static async Task<double> MedianCpuAsync(int rounds, Func<Task> call)
    {
        List<double> costs = [];
        for (int round = 0; round < rounds; round++)
        {
            TimeSpan before = Environment.CpuUsage.TotalTime;
            await call();
            costs.Add((Environment.CpuUsage.TotalTime - before).TotalMicroseconds);
        }

        costs.Sort();
        return costs[costs.Count / 2];
    }

    private static long BytesWrittenBy(string thread)
    {
        const string Label = "wchar:";
        string task = Directory
            .GetDirectories("/proc/self/task")
            .First(one => File.ReadAllText($"{one}/comm").TrimEnd() == thread);
        string line = File.ReadLines($"{task}/io").First(one => one.StartsWith(Label, StringComparison.Ordinal));
        return long.Parse(line[Label.Length..], CultureInfo.InvariantCulture);
    }
}
