// One side of run.py. It opens a store, and then makes one kind of call for each line of its input. One source compiles
// against both builds. side.py defines HAS_LOAD for one that has LoomMap.LoadAsync, and HAS_LINQ for one whose queries
// are expressions.
using System.Diagnostics;
using System.Text;

const int KeyCount = 1000;
const int Callers = 100;

#if HAS_LOAD
if (args is ["sizes", var root, var port, var records, .. var steps])
{
    await SizeSteps.RunAsync(root, int.Parse(port), int.Parse(records), steps);
    return;
}

if (args is ["catch-up", var folder, var firstPort, var count, var name, var log])
{
    await CatchUpMember.RunAsync(folder, int.Parse(firstPort), int.Parse(count), name, hasShortLog: log == "short");
    return;
}
#endif

Item item = new("apple", "Boskoop, from the orchard at the lake", 1200, 0.49m);
byte[] itemBytes = System.Text.Json.JsonSerializer.SerializeToUtf8Bytes(item);
string[] keys = [.. Enumerable.Range(0, KeyCount).Select(i => $"stock/{i:D6}")];
byte[][] keyBytes = [.. keys.Select(Encoding.UTF8.GetBytes)];

await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = args[0] });
LoomMap<string, Item> map = new(store, "map");
LoomMap<long, Account> accounts = new(store, "accounts");
#if HAS_LINQ
accounts.AddIndex("customer", account => account.Customer);
#else
LoomIndex<string, long, Account> byCustomer = accounts.AddIndex("customer", account => account.Customer);
#endif
accounts.AddIndex("balance", account => account.Balance);
long loaded = 0;

#if HAS_LINQ
// The lists have maps of their own. The other calls scatter their records on the disk, and differently on each side.
LoomMap<long, Item> listedItems = new(store, "listed-items");
LoomMap<long, Account> listedAccounts = new(store, "listed-accounts");
await listedItems.LoadAsync(Enumerable.Range(0, KeyCount).Select(i => item with { Count = i }), one => one.Count);
await listedAccounts.LoadAsync(Enumerable.Range(0, KeyCount).Select(i => Account.Open(i)), one => one.Id);
#endif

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
    ["load a record with two indexes"] = async () =>
    {
        Account[] next = [.. Enumerable.Range(0, KeyCount).Select(_ => Account.Open(loaded++))];
#if HAS_LOAD
        await accounts.LoadAsync(next, account => account.Id);
#else
        await Task.WhenAll(
            next.Chunk(20)
                .Select(async some =>
                    await store.CommitAsync(t => Array.ForEach(some, account => t.Put(accounts, account.Id, account)))
                )
        );
#endif
        return next.Length;
    },
    ["transfer between two records"] = () =>
        TogetherAsync(async first =>
        {
            for (int i = first; i < KeyCount; i += Callers)
            {
                long from = Random.Shared.NextInt64(loaded - 1);
                await store.CommitAsync(async t =>
                {
                    Account payer = (await t.GetAsync(accounts, from))!;
                    Account payee = (await t.GetAsync(accounts, from + 1))!;
                    t.Put(accounts, payer.Id, payer with { Balance = payer.Balance - 1 });
                    t.Put(accounts, payee.Id, payee with { Balance = payee.Balance + 1 });
                });
            }
        }),
#if HAS_LINQ
    ["listed record of 90 B"] = async () => (await listedItems.ToListAsync()).Count,
    ["listed record of 500 B"] = async () => (await listedAccounts.ToListAsync()).Count,
#endif
    ["50 records by an index"] = async () =>
    {
        string customer = Account.Open(Random.Shared.NextInt64(loaded)).Customer;
#if HAS_LINQ
        LoomQuery<long, Account> query = accounts.Where(account => account.Customer == customer);
#else
        LoomQuery<long, Account> query = byCustomer.EqualTo(customer);
#endif
#if HAS_LOAD
        int found = (await query.WithConsistency(ReadConsistency.Local).ToPageAsync(50)).Items.Count;
#else
        int found = (await query.With(ReadConsistency.Local).PageAsync(50)).Records.Count;
#endif
        return found == 50 ? 1 : throw new InvalidOperationException($"A customer has {found} accounts.");
    },
};

if (Environment.GetEnvironmentVariable("CALLS") == "workflows")
{
    kinds = new WorkflowCalls(store).Kinds;
}
else if (Environment.GetEnvironmentVariable("CALLS") == "pages")
{
    kinds = await JobPages.PrepareAsync(store);
}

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

/// <summary>About 500 B of JSON. Of each 1,000 accounts, a customer has every twentieth.</summary>
internal sealed record Account(long Id, string Customer, long Balance, string Note)
{
    private static readonly string Filler = new('x', 430);

    public static Account Open(long id) => new(id, $"customer-{id / 1000}-{id % 20}", id * 618_041 % 1_000_003, Filler);
}

internal sealed record Item(string Name, string Description, int Count, decimal Price);
