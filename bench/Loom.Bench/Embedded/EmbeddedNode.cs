using System.Diagnostics;
using System.Globalization;
using System.Text;
using Loom.Bench.Cluster;
using Loom.Raft;
using Loom.Store;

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
        long alone = Environment.WorkingSet;
        await using ILoomReplica store = await LibraryNode.OpenAsync(args);
        Lazy<EmbeddedNode> node = new(() => new(store));
        Console.WriteLine("started");
        while (await Console.In.ReadLineAsync() is { } line)
        {
            Console.WriteLine(
                line.Split(' ') switch
                {
                    ["leader"] => store.Status.Raft.Role == NodeRole.Leader ? "yes" : "no",
                    ["added"] => Text(Environment.WorkingSet - alone),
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

    private static string Text(double number) => number.ToString(CultureInfo.InvariantCulture);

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
        for (; Environment.TickCount64 < until; puts += batch)
        {
            int first = Random.Shared.Next(Keys);
            if (batch == 1)
            {
                await store.PutAsync(keys[first], value);
                continue;
            }

            // The step is a prime, so the keys lie apart and none comes twice.
            Operation[] writes = new Operation[batch];
            for (int i = 0; i < batch; i++)
            {
                writes[i] = new PutOperation(keys[(first + (i * 7919)) % Keys], value);
            }

            await store.TransactAsync(new Transaction([], writes, []));
        }

        return puts;
    }
}
