using System.Diagnostics;
using System.Globalization;
using System.Text;
using Loom.Bench.Cluster;

namespace Loom.Bench.Embedded;

/// <summary>
/// An application that embeds one of three voters. It reads a question from each line, and writes a line back.
/// Its callers allocate no keys and no values, so all that the process allocates is the store's.
/// </summary>
internal sealed class EmbeddedNode(ILoomReplica store)
{
    public const string Role = "embedded-node";
    public const int Keys = 100_000;
    public const int ValueBytes = 256;

    private const int Gets = 500_000;

    private readonly byte[][] keys =
    [
        .. Enumerable.Range(0, Keys).Select(k => Encoding.ASCII.GetBytes($"key-{k:D11}")),
    ];
    private readonly byte[] value = new byte[ValueBytes];

    public static async Task<int> RunAsync(string[] args)
    {
        (long Resident, long Private) alone = ChildProcess.MemoryOf(Environment.ProcessId);
        await using ILoomReplica store = await LibraryNode.OpenAsync(args);
        Lazy<EmbeddedNode> node = new(() => new(store));
        Console.WriteLine("started");
        while (await Console.In.ReadLineAsync() is { } line)
        {
            Console.WriteLine(
                line.Split(' ') switch
                {
                    ["leader"] => store.Status.Raft.Role == ReplicaRole.Leader ? "yes" : "no",
                    ["added"] when ChildProcess.MemoryOf(Environment.ProcessId) is var now => Text(
                        (now.Resident - alone.Resident) / 1048576.0,
                        (now.Private - alone.Private) / 1048576.0
                    ),
                    ["history"] => Text(await node.Value.MakeHistoryAsync()),
                    ["backup"] => Text(await node.Value.BackUpAsync()),
                    ["latency", .. var more] => Text(await node.Value.TimePutsAsync(compacts: more.Length > 0)),
                    ["hot", var call] => Text(await node.Value.ChangeOneKeyAsync(adds: call == "AddAsync")),
                    ["allocated"] => Text(GC.GetTotalAllocatedBytes(precise: true)),
                    ["fill"] => Text(await node.Value.FillAsync()),
                    ["get"] => Text(await node.Value.GetAsync()),
                    ["put", var callers, var batch, var milliseconds] => Text(
                        await node.Value.PutAsync(Number(callers), Number(batch), Number(milliseconds))
                    ),
                    _ => "what?",
                }
            );
        }

        return 0;
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static string Text(params double[] numbers) =>
        string.Join(' ', numbers.Select(number => number.ToString(CultureInfo.InvariantCulture)));

    private async Task<int> FillAsync()
    {
        await Parallel.ForEachAsync(keys, new ParallelOptions { MaxDegreeOfParallelism = 256 }, async (key, token) =>
            await store.PutAsync(key, value, cancellationToken: token)
        );
        return keys.Length;
    }

    /// <returns>µs for a local get of a random key.</returns>
    private async Task<double> GetAsync()
    {
        await store.ReadBarrierAsync();
        Random random = new(1);
        byte[] key = [.. keys[0]];
        long began = Stopwatch.GetTimestamp();
        for (int i = 0; i < Gets; i++)
        {
            // A key from the array would be a cache miss of the bench.
            random.Next(Keys).TryFormat(key.AsSpan("key-".Length), out _, "D11", CultureInfo.InvariantCulture);
            _ = store.Get(key) ?? throw new InvalidOperationException("a key that was put is not there");
        }

        return Stopwatch.GetElapsedTime(began).TotalMicroseconds / Gets;
    }

    /// <summary>Compacts, and then gives each key ten more versions.</summary>
    private async Task<int> MakeHistoryAsync()
    {
        await store.Maintenance.CompactAsync(await store.PutAsync(keys[0], value), waitUntilFreed: true);
        for (int round = 0; round < 10; round++)
        {
            byte[][] shuffled = [.. keys];
            Random.Shared.Shuffle(shuffled);
            await Parallel.ForEachAsync(
                shuffled.Chunk(100),
                new ParallelOptions { MaxDegreeOfParallelism = 16 },
                async (some, token) =>
                    await store.TransactAsync(
                        new Transaction([], [.. some.Select(key => new PutOperation(key, value))], []),
                        null,
                        token
                    )
            );
        }

        // The store gives the space of the earlier history back meanwhile.
        await Task.Delay(TimeSpan.FromSeconds(5));
        return 0;
    }

    /// <returns>Seconds of CPU for a GB, and bytes allocated for a byte.</returns>
    private async Task<double[]> BackUpAsync()
    {
        (TimeSpan cpu, long allocated) = (Environment.CpuUsage.TotalTime, GC.GetTotalAllocatedBytes(precise: true));
        await using Stream backup = await store.Maintenance.OpenBackupAsync();
        await backup.CopyToAsync(Stream.Null, 1 << 20);
        double bytes = backup.Position;
        return
        [
            (Environment.CpuUsage.TotalTime - cpu).TotalSeconds * 1e9 / bytes,
            (GC.GetTotalAllocatedBytes(precise: true) - allocated) / bytes,
        ];
    }

    /// <returns>The p99 and the slowest put, in ms.</returns>
    private async Task<double[]> TimePutsAsync(bool compacts)
    {
        Task compaction = compacts ? store.Maintenance.CompactAsync(store.Status.Revision) : Task.CompletedTask;
        LoadTotals puts = await ClosedLoop.RunAsync(
            new("put", 32, 3, 0, ValueBytes, Keys),
            async (_, _) => await store.PutAsync(keys[Random.Shared.Next(Keys)], value) != default,
            default
        );
        await compaction;
        return [puts.Latency.GetValueAtPercentile(99) / 1e6, puts.Latency.GetValueAtPercentile(100) / 1e6];
    }

    /// <returns>Calls that ended well in a second, the longest call in seconds, and how many have failed.</returns>
    private async Task<double[]> ChangeOneKeyAsync(bool adds)
    {
        const int Seconds = 6;
        long began = Stopwatch.GetTimestamp();
        int good = 0,
            failed = 0;
        TimeSpan[] longest = await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => Task.Run(CallAsync)));
        return [(double)good / Seconds, longest.Max().TotalSeconds, failed];

        async Task<TimeSpan> CallAsync()
        {
            TimeSpan most = default;
            for (TimeSpan from; (from = Stopwatch.GetElapsedTime(began)).TotalSeconds < Seconds; )
            {
                try
                {
                    _ = adds
                        ? await store.IncrementAsync("hot", 1)
                        : await store.UpdateAsync<long>("hot", old => old + 1);
                    Interlocked.Add(ref good, Stopwatch.GetElapsedTime(began).TotalSeconds < Seconds ? 1 : 0);
                }
                catch (LoomException)
                {
                    Interlocked.Increment(ref failed);
                }

                most = TimeSpan.FromTicks(Math.Max(most.Ticks, (Stopwatch.GetElapsedTime(began) - from).Ticks));
            }

            return most;
        }
    }

    /// <returns>The puts that were acknowledged.</returns>
    private async Task<long> PutAsync(int callers, int batch, int milliseconds)
    {
        long until = Environment.TickCount64 + milliseconds;
        long[] puts = await Task.WhenAll(
            Enumerable.Range(0, callers).Select(_ => Task.Run(() => CallAsync(batch, until)))
        );
        return puts.Sum();
    }

    private async Task<long> CallAsync(int batch, long until)
    {
        long puts = 0;
        while (Environment.TickCount64 < until)
        {
            int first = Random.Shared.Next(Keys);
            try
            {
                _ =
                    batch == 1
                        ? await store.PutAsync(keys[first], value)
                        : (await store.TransactAsync(PutsFrom(first, batch))).Revision;
                puts += batch;
            }
            catch (LoomException refusal) when (refusal.Code == LoomErrorCode.Overloaded)
            {
                // It does not count. The pause keeps refusals from taking the CPU that is measured.
                await Task.Delay(10);
            }
        }

        return puts;
    }

    private Transaction PutsFrom(int first, int batch)
    {
        // The step is a prime, so the keys lie apart and none comes twice.
        Operation[] writes = new Operation[batch];
        for (int i = 0; i < batch; i++)
        {
            writes[i] = new PutOperation(keys[(first + (i * 7919)) % Keys], value);
        }

        return new([], writes, []);
    }
}
