namespace Loom.Bench.Wide.Records;

/// <summary>The map and the tables of one name. A process has only those that its sides have created.</summary>
internal sealed class Tables<T>(Connections connections, string name) : IAsyncDisposable
    where T : Item, new()
{
    private MapTable<T>? map;
    private SqlTable<T>? sql;
    private EfTable<T>? ef;

    public string Name => name;

    public LoomMap<Guid, T> Map => map!.Map;

    public SqlTable<T> Sql => sql!;

    public EfTable<T> Ef => ef!;

    /// <summary>Returns the table of a side, or null if it was not created. A command line shares that of its library.</summary>
    public ITable<T>? Of(Side side) =>
        side switch
        {
            Side.EfCore or Side.NpgsqlEfCore => ef,
            _ => side.IsLoom ? map : sql,
        };

    /// <summary>Creates the table of a side, and fills it.</summary>
    public async Task<ITable<T>> CreateAsync(Side side, IEnumerable<T> items)
    {
        ITable<T> table = side switch
        {
            Side.EfCore or Side.NpgsqlEfCore => ef = new(connections.EfCore<ItemContext<T>>(side, $"ef_{name}")),
            _ when side.IsLoom => map = new(connections.Store, name),
            _ => sql = new(connections.Postgres, name),
        };
        await table.CreateAsync();
        await table.LoadAsync(items);
        return table;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (ITable<T>? table in (ITable<T>?[])[map, sql, ef])
        {
            await (table?.DisposeAsync() ?? ValueTask.CompletedTask);
        }
    }
}
