// sample: first-program
using Loom;

await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = "shop-data" });

// A map holds records by their key, as a table does.
LoomMap<string, Item> stock = store.Map<string, Item>("stock");
stock.AddIndex("shelf", item => item.Shelf); // optional: it makes queries by shelf fast
await stock.PutAsync("apple", new Item(Shelf: "fruit", Count: 10));
await stock.PutAsync("pear", new Item(Shelf: "fruit", Count: 4));

// One transaction sells an apple and counts the sale. Both are stored, or neither.
await store.CommitAsync(async t =>
{
    Item? apple = await t.GetAsync(stock, "apple"); // if it changes before the commit, this runs again
    t.Put(stock, "apple", apple! with { Count = apple.Count - 1 });
    await t.UpdateAsync<int>("sold", sold => sold + 1);
});

// A query is LINQ, and runs in the store.
LoomQuery<string, Item> fruits = stock.Where(item => item.Shelf == "fruit").OrderBy(item => item.Count);
await foreach (LoomRecord<string, Item> fruit in fruits.WithKeys())
{
    Console.WriteLine($"{fruit.Value.Count} {fruit.Key}s are left");
}

internal sealed record Item(string Shelf, int Count);
// end
