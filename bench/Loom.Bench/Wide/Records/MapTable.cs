namespace Loom.Bench.Wide.Records;

/// <summary>The records in a map of Loom.</summary>
internal sealed class MapTable<T> : ITable<T>
    where T : Item
{
    public MapTable(ILoomStore store, string name)
    {
        Map = new LoomMap<Guid, T>(store, name);
        Map.AddIndex("created", item => item.Created);
        Map.AddIndex("owner", item => item.Owner);
    }

    public LoomMap<Guid, T> Map { get; }

    /// <summary>The first write stores the indexes.</summary>
    public Task CreateAsync() => Task.CompletedTask;

    public Task LoadAsync(IEnumerable<T> items) => Map.LoadAsync(items, item => item.Id);

    public Task SettleAsync() => Task.CompletedTask;

    public IAsyncEnumerable<T> ReadAllAsync() => Map.AsAsyncEnumerable();

    public Task AbandonAsync() => Task.CompletedTask;

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
