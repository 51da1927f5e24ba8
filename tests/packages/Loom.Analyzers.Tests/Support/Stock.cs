namespace Loom.Analyzers.Tests.Support;

/// <summary>A small shop for the rules on transactions. It has 5 apples and no pears.</summary>
internal static class Stock
{
    private const string Types = """
        public record Item(string Id, int Count) { public Item Sold() => this with { Count = Count - 1 }; }
        public class Shelf
        {
            public int Count { get; set; }
            [Loom.LoomEmbedded] public Shelf? Draft { get; set; }
            public List<string> Notes { get; set; } = [];
            public void Sell() => Count--;
            public Shelf Copy() => (Shelf)MemberwiseClone();
        }
        public interface IItems { Task<Item?> FindAsync(string id); Task SaveAsync(Item item); void Save(LoomTransaction t, Item item); }
        public class Items(LoomMap<string, Item> map) : IItems
        {
            public async Task<Item?> FindAsync(string id) => await map.GetAsync(id);
            public Task SaveAsync(Item item) => map.PutAsync(item.Id, item);
            public void Save(LoomTransaction t, Item item) => t.Put(map, item.Id, item);
        }
        public static class Till
        {
            public static void Sell(Shelf shelf) => shelf.Count--;
            public static void Note(string key) => LoomTransaction.Current!.Put(key, 1);
            public static async Task NoteAsync(string key) { await Task.Yield(); Note(key); }
            public static async Task<bool> TrySellAsync(LoomTransaction t, string key)
            {
                int left = await t.GetAsync<int>(key);
                if (left == 0) return false;
                t.Put(key, left - 1);
                return true;
            }

            // Another writer comes between the first run of a function and its commit.
            public static async Task ConflictOnceAsync(LoomTransaction t, ILoomStore store)
            {
                if (await t.GetAsync<int>("other") > 0) return;
                Task write;
                using (ExecutionContext.SuppressFlow()) write = Task.Run(() => store.PutAsync("other", 1));
                await write;
            }
        }
        """;

    /// <summary>Returns an application that runs some code, and returns the value of an expression.</summary>
    public static Source Run(string code, string result = "0", string types = "") =>
        new(
            $$"""
            LoomMap<string, Item> items = store.Map<string, Item>("items"), archive = store.Map<string, Item>("archive");
            LoomMap<string, Shelf> shelves = store.Map<string, Shelf>("shelves");
            IItems repository = new Items(items);
            string[] lines = ["apple", "pear"];
            bool soldOut = lines.Length > 1;
            await store.PutAsync("apple", 5);
            await store.PutAsync("item", new Item("item", 5));
            await store.PutAsync("shelf", new Shelf { Count = 5 });
            await items.PutAsync("apple", new Item("apple", 5));
            await shelves.PutAsync("apple", new Shelf { Count = 5 });
            {{code}}
            return {{result}};
            """,
            Types + types
        );
}
