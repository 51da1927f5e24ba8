// sample: first-program
using Loom;
using Loom.Jobs;

await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = "shop-data" });
JobQueue receipts = store.Jobs("receipts");
await store.PutAsync("stock/apple", new Item("apple", Count: 10));

// One transaction sells an apple and enqueues a background job. Both are stored, or neither.
string jobId = await store.CommitAsync(async t =>
{
    Item? apple = await t.GetAsync<Item>("stock/apple"); // if it changes before the commit, this runs again
    t.Put("stock/apple", apple! with { Count = apple.Count - 1 });
    return receipts.Enqueue(t, new Receipt("ann@example.com"));
});

Item? stock = store.Get<Item>("stock/apple"); // from this process's own copy, without a network call
JobDetails? job = await receipts.GetAsync(jobId);
Console.WriteLine($"{stock!.Count} apples are left");
Console.WriteLine($"the receipt for {job!.GetPayload<Receipt>().To} is {job.Info.State}");

internal sealed record Item(string Name, int Count);

internal sealed record Receipt(string To);
// end
