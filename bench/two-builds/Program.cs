// One side of run.py. It opens a store, and then makes one kind of call for each line of its input. It uses only calls
// that read the same in each build, so that one source compiles against both.
using System.Diagnostics;
using System.Text;

const int KeyCount = 1000;
const int Callers = 100;

Item item = new("apple", "Boskoop, from the orchard at the lake", 1200, 0.49m);
byte[] itemBytes = System.Text.Json.JsonSerializer.SerializeToUtf8Bytes(item);
string[] keys = [.. Enumerable.Range(0, KeyCount).Select(i => $"stock/{i:D6}")];
byte[][] keyBytes = [.. keys.Select(Encoding.UTF8.GetBytes)];

await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = args[0] });
LoomMap<string, Item> map = new(store, "map");

Dictionary<string, Func<Task<int>>> kinds = new()
{
    ["put of bytes"] = () =>
        TogetherAsync(async first =>
        {
            for (int i = first; i < KeyCount; i += Callers)
            {
                await store.PutAsync(keyBytes[i], itemBytes);
            }
        }),
    ["typed put"] = () =>
        TogetherAsync(async first =>
        {
            for (int i = first; i < KeyCount; i += Callers)
            {
                await store.PutAsync(keys[i], item);
            }
        }),
    ["put into a map"] = () =>
        TogetherAsync(async first =>
        {
            for (int i = first; i < KeyCount; i += Callers)
            {
                await map.PutAsync(keys[i], item);
            }
        }),
    ["linearizable typed get"] = () =>
        TogetherAsync(async first =>
        {
            for (int i = first; i < KeyCount; i += Callers)
            {
                await store.GetAsync<Item>(keys[i]);
            }
        }),
    ["local get of bytes"] = () => Each(keyBytes, key => store.Get(key)),
    ["local typed get"] = () => Each(keys, key => store.Get<Item>(key)),
    ["local get from a map"] = () => Each(keys, key => map.Get(key)),
};

Console.WriteLine(string.Join(',', kinds.Keys));
while (Console.ReadLine() is { } kind)
{
    long calls = 0;
    long allocatedBefore = GC.GetTotalAllocatedBytes(precise: true);
    TimeSpan cpuBefore = Environment.CpuUsage.TotalTime;
    Stopwatch time = Stopwatch.StartNew();
    while (time.ElapsedMilliseconds < 100)
    {
        calls += await kinds[kind]();
    }

    double rate = calls / time.Elapsed.TotalSeconds;
    double cpu = (Environment.CpuUsage.TotalTime - cpuBefore).TotalMicroseconds / calls;
    long allocated = GC.GetTotalAllocatedBytes(precise: true) - allocatedBefore;
    Console.WriteLine(FormattableString.Invariant($"{rate} {(double)allocated / calls} {cpu}"));
}

static async Task<int> TogetherAsync(Func<int, Task> caller)
{
    await Task.WhenAll(Enumerable.Range(0, Callers).Select(caller));
    return KeyCount;
}

static Task<int> Each<TKey>(TKey[] all, Func<TKey, object?> read)
{
    foreach (TKey key in all)
    {
        _ = read(key) ?? throw new InvalidOperationException("The puts come first, so each key exists.");
    }

    return Task.FromResult(all.Length);
}

internal sealed record Item(string Name, string Description, int Count, decimal Price);
