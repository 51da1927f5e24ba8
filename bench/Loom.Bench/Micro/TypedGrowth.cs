using Loom.Bench.Bank;
using static System.FormattableString;

namespace Loom.Bench.Micro;

/// <summary>
/// <c>micro typed-growth</c>: the same typed call in a cheap and in a costly setting, on one member. Each figure is the CPU
/// time of the process for one call, as the median of interleaved rounds.
/// </summary>
internal sealed class TypedGrowth(LoomStore store)
{
    private const int Rounds = 7;

    private long lastId = 1_000_000;

    public static async Task<int> RunAsync()
    {
        string directory = Directory.CreateTempSubdirectory("loom-bench-").FullName;
        await using (LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory }))
        {
            TypedGrowth run = new(store);
            await run.ReadOldRecordsAsync();
            await run.LookUpAndPutAsync();
            await run.OrderAsync();
            await run.CountAfterPutAsync();
        }

        Directory.Delete(directory, recursive: true);
        return 0;
    }

    private static async Task CompareAsync(string what, int calls, params Func<Task>[] settings)
    {
        List<double>[] times =
        [
            [],
            [],
        ];
        for (int run = 0; run < 2 * Rounds; run++)
        {
            TimeSpan before = Environment.CpuUsage.TotalTime;
            await settings[run % 2]();
            times[run % 2].Add((Environment.CpuUsage.TotalTime - before).TotalMicroseconds / calls);
        }

        double[] medians = Array.ConvertAll(times, all => all.Order().ElementAt(Rounds / 2));
        Console.WriteLine(
            Invariant($"{what}: {medians[0]:F1} and {medians[1]:F1} us, {medians[1] / medians[0]:F2} times")
        );
    }

    private static async Task RepeatAsync(int count, Func<int, Task> call)
    {
        for (int i = 0; i < count; i++)
        {
            await call(i);
        }
    }

    private async Task ReadOldRecordsAsync()
    {
        LoomMap<long, Account> old = store.Map<long, Account>("accounts");
        LoomMap<long, WiderAccount> wider = store.Map<long, WiderAccount>("accounts");
        await old.LoadAsync(Enumerable.Range(0, 1000).Select(id => Account.Open(id, 1000)), account => account.Id);
        await CompareAsync(
            "a record, before and after its type got an optional field",
            20_000,
            () => RepeatAsync(20, async _ => await old.ToPageAsync(1000)),
            () => RepeatAsync(20, async _ => await wider.ToPageAsync(1000))
        );
    }

    private async Task LookUpAndPutAsync()
    {
        Items items = await FillAsync("items", 2000);
        await CompareAsync(
            "a look-up and a put, in transactions of 10 and 1,000",
            1000,
            () => InAsync(10),
            () => InAsync(1000)
        );

        Task InAsync(int size) =>
            RepeatAsync(1000 / size, _ => store.CommitAsync(t => RepeatAsync(size, id => ChangeAsync(t, id))));

        async Task ChangeAsync(LoomTransaction t, long id)
        {
            Item item = await items.FirstAsync(one => one.Number == id);
            t.Put(items, id, item with { Status = item.Status == "open" ? "done" : "open" });
        }
    }

    private async Task OrderAsync()
    {
        Items orders = await FillAsync("orders", 1);
        await CompareAsync(
            "one of 300 orders at once, without and with a count",
            300,
            () => AllAsync(false),
            () => AllAsync(true)
        );

        Task AllAsync(bool counts) => Task.WhenAll(Enumerable.Range(0, 300).Select(_ => OneAsync(++lastId, counts)));

        Task OneAsync(long id, bool counts) =>
            store.CommitAsync(async t =>
            {
                t.Put("sold", await t.GetAsync<int>("sold") + 1);
                long number = counts ? await t.Query(orders).CountAsync(order => order.Status == "open") : id;
                t.Insert(orders, id, new Item(id, "open", number));
            });
    }

    private async Task CountAfterPutAsync()
    {
        Items small = await FillAsync("small", 100);
        Items large = await FillAsync("large", 100_000);
        await CompareAsync(
            "a put and a count of 100 and 100,000 entries",
            5,
            () => InAsync(small),
            () => InAsync(large)
        );

        Task InAsync(Items items) => RepeatAsync(5, id => store.CommitAsync(async t =>
                {
                    t.Put(items, id + 1, new Item(id + 1, "open", ++lastId));
                    t.Put("open", await items.CountAsync(item => item.Status == "open"));
                }));
    }

    private async Task<Items> FillAsync(string name, int count)
    {
        Items items = new(store, name);
        await items.LoadAsync(Enumerable.Range(0, count).Select(id => new Item(id, "open", id)), item => item.Id);
        return items;
    }

    private sealed record Item(long Id, string Status, long Number);

    private sealed record WiderAccount(
        long Id,
        string Customer,
        long Balance,
        int Postings,
        string Holder,
        string Email,
        string Street,
        string City,
        string Iban,
        DateTime Opened,
        string Note,
        string? Phone = null
    );

    private sealed class Items : LoomMap<long, Item>
    {
        public Items(ILoomStore store, string name)
            : base(store, name)
        {
            AddIndex("status", item => item.Status);
            AddIndex("number", item => item.Number);
        }
    }
}
