using System.Text;
using System.Text.Json;
using BenchmarkDotNet.Attributes;
using BenchmarkDotNet.Configs;

namespace Loom.Bench.Micro;

/// <summary>
/// Typed put and get against bytes, on a cluster of one with 1,000 keys. The baseline is a caller that turns key and
/// value into bytes by hand. "Bytes" has both ready, and shows what JSON itself costs. Puts go 100 at a time, so that
/// they share a flush, and the disk does not hide the difference.
/// </summary>
[GroupBenchmarksBy(BenchmarkLogicalGroupRule.ByCategory)]
[CategoriesColumn]
public class TypedBenchmarks
{
    private const int Count = 1000;
    private const int AtOnce = 100;

    private static readonly StockItem Item = new("apple", "Boskoop, from the orchard at the lake", 1200, 0.49m);
    private static readonly byte[] ItemBytes = JsonSerializer.SerializeToUtf8Bytes(Item);
    private static readonly string[] Keys = [.. Enumerable.Range(0, Count).Select(i => $"stock/{i:D6}")];
    private static readonly byte[][] KeyBytes = [.. Keys.Select(Encoding.UTF8.GetBytes)];

    private readonly Task[] puts = new Task[AtOnce];
    private string directory = null!;
    private LoomStore store = null!;
    private LoomMap<string, StockItem> map = null!;
    private int next;

    [GlobalSetup]
    public void Open() => OpenAsync().GetAwaiter().GetResult();

    [GlobalCleanup]
    public void Close()
    {
        store.DisposeAsync().AsTask().GetAwaiter().GetResult();
        Directory.Delete(directory, recursive: true);
    }

    [Benchmark(Baseline = true), BenchmarkCategory("get")]
    public StockItem? GetByHand() =>
        JsonSerializer.Deserialize<StockItem>(store.Get(Encoding.UTF8.GetBytes(Keys[Next()]))!.Value.Span);

    [Benchmark, BenchmarkCategory("get")]
    public KeyValue? GetBytes() => store.Get(KeyBytes[Next()]);

    [Benchmark, BenchmarkCategory("get")]
    public StockItem? GetTyped() => store.Get<StockItem>(Keys[Next()]);

    [Benchmark, BenchmarkCategory("get")]
    public StockItem? GetFromMap() => map.Get(Keys[Next()]);

    [Benchmark(Baseline = true, OperationsPerInvoke = AtOnce), BenchmarkCategory("put")]
    public Task PutByHand() =>
        PutManyAsync(i => store.PutAsync(Encoding.UTF8.GetBytes(Keys[i]), JsonSerializer.SerializeToUtf8Bytes(Item)));

    [Benchmark(OperationsPerInvoke = AtOnce), BenchmarkCategory("put")]
    public Task PutBytes() => PutManyAsync(i => store.PutAsync(KeyBytes[i], ItemBytes));

    [Benchmark(OperationsPerInvoke = AtOnce), BenchmarkCategory("put")]
    public Task PutTyped() => PutManyAsync(i => store.PutAsync(Keys[i], Item));

    [Benchmark(OperationsPerInvoke = AtOnce), BenchmarkCategory("put")]
    public Task PutIntoMap() => PutManyAsync(i => map.PutAsync(Keys[i], Item));

    private async Task OpenAsync()
    {
        directory = Directory.CreateTempSubdirectory("loom-bench-").FullName;
        store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory });
        map = new LoomMap<string, StockItem>(store, "map");
        await Task.WhenAll(Keys.Select(key => store.PutAsync(key, Item)));
        await Task.WhenAll(Keys.Select(key => map.PutAsync(key, Item)));
    }

    private int Next() => next = next + 1 == Count ? 0 : next + 1;

    private Task PutManyAsync(Func<int, Task<Revision>> put)
    {
        for (int i = 0; i < AtOnce; i++)
        {
            puts[i] = put(Next());
        }

        return Task.WhenAll(puts);
    }

    public sealed record StockItem(string Name, string Description, int Count, decimal Price);
}
