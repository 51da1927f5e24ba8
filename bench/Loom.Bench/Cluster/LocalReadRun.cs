using System.Buffers;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using Loom.Store;

namespace Loom.Bench.Cluster;

/// <summary>
/// Local get in process: one thread, values in memory, no network. Median of a get, and gets per second on one core.
/// </summary>
internal static class LocalReadRun
{
    public static async Task<int> RunAsync(
        int keys,
        int valueSize,
        string root,
        string output,
        string commandLine,
        CancellationToken token
    )
    {
        await using LoomStore store = await LoomStore.OpenAsync(
            new LoomOptions { DataDirectory = Path.Combine(root, "data") },
            token
        );
        byte[][] names = [.. Enumerable.Range(0, keys).Select(k => Encoding.ASCII.GetBytes($"key-{k:D11}"))];
        byte[] value = new byte[valueSize];
        await Parallel.ForEachAsync(
            names,
            new ParallelOptions { MaxDegreeOfParallelism = 256, CancellationToken = token },
            async (name, t) => await store.PutAsync(name, value, cancellationToken: t)
        );

        ArrayBufferWriter<byte> buffer = new();
        string get = Row("Get", names, name => store.Get(name) is not null);
        string tryGet = Row("TryGet", names, name =>
        {
            buffer.ResetWrittenCount();
            return store.TryGet(name, buffer, out _);
        });
        string text = string.Create(
            CultureInfo.InvariantCulture,
            $"`{commandLine}`\n\nCommit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. {keys:N0} keys of {valueSize} B, one thread, random keys; median of 5 rounds.\n\n| call | gets/s | median µs | p99 µs | allocated B |\n|---|---|---|---|---|\n{get}\n{tryGet}\n"
        );
        Directory.CreateDirectory(Path.GetDirectoryName(output) ?? ".");
        await File.WriteAllTextAsync(output + ".md", text, token);
        Console.WriteLine(text);
        return 0;
    }

    private static string Row(string call, byte[][] names, Func<byte[], bool> read)
    {
        (double rate, double median, double p99, long bytes) = Enumerable
            .Range(0, 5)
            .Select(_ => Round(names, read))
            .OrderBy(r => r.Rate)
            .ElementAt(2);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"| {call} | {rate:N0} | {median:0.00} | {p99:0.00} | {bytes} |"
        );
    }

    private static (double Rate, double Median, double P99, long Bytes) Round(byte[][] names, Func<byte[], bool> read)
    {
        Random random = new(1);
        const int Count = 1_000_000;
        long allocated = GC.GetAllocatedBytesForCurrentThread();
        long start = Stopwatch.GetTimestamp();
        for (int i = 0; i < Count; i++)
        {
            if (!read(names[random.Next(names.Length)]))
            {
                throw new InvalidOperationException("a key that was put is not there");
            }
        }

        double rate = Count / Stopwatch.GetElapsedTime(start).TotalSeconds;
        long bytes = (GC.GetAllocatedBytesForCurrentThread() - allocated) / Count;
        HdrHistogram.LongHistogram latency = ClosedLoop.NewHistogram();
        for (int i = 0; i < Count / 4; i++)
        {
            byte[] name = names[random.Next(names.Length)];
            long before = Stopwatch.GetTimestamp();
            _ = read(name);
            latency.RecordValue(Math.Max(1, (long)Stopwatch.GetElapsedTime(before).TotalNanoseconds));
        }

        return (rate, latency.GetValueAtPercentile(50) / 1e3, latency.GetValueAtPercentile(99) / 1e3, bytes);
    }
}
