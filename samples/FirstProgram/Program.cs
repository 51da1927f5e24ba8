// sample: first-program
using Loom;
using Loom.Jobs;

await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = "shop-data" });
JobQueue receipts = store.Jobs("receipts");

// A map holds records by their key.
LoomMap<string, Item> stock = store.Map<string, Item>("stock");
stock.AddIndex("shelf", item => item.Shelf); // optional: it makes queries by shelf fast
await stock.PutAsync("apple", new Item(Shelf: "fruit", Count: 10));

// One transaction sells an apple and enqueues a background job. Both are stored, or neither.
string jobId = await store.CommitAsync(async t =>
{
    Item? apple = await t.GetAsync(stock, "apple"); // if it changes before the commit, this runs again
    t.Put(stock, "apple", apple! with { Count = apple.Count - 1 });
    return t.Enqueue(receipts, new Receipt("ann@example.com"));
});

// A query is LINQ, and runs in the store.
await foreach (LoomRecord<string, Item> fruit in stock.Where(item => item.Shelf == "fruit").WithKeys())
{
    Console.WriteLine($"{fruit.Value.Count} {fruit.Key}s are left");
}

JobDetails? job = await receipts.GetAsync(jobId);
Console.WriteLine($"the receipt for {job!.GetPayload<Receipt>().To} is {job.Info.State}");

internal sealed record Item(string Shelf, int Count);

internal sealed record Receipt(string To);
// end
