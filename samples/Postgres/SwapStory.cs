using Loom;
using Npgsql;
using static LoomSamples.Launcher;

namespace LoomSamples;

/// <summary>
/// Swaps the values of a unique index, which the table has as a constraint too. No order of the two rows is right, so
/// PostgreSQL must check the constraint at the commit. The story runs in this process, while no server feeds the table.
/// </summary>
internal sealed class SwapStory(Fleet fleet, Database database)
{
    public async Task TellAsync()
    {
        await ExecuteAsync("DELETE FROM orders; UPDATE orders_position SET position = NULL");
        await ExecuteAsync("ALTER TABLE orders ADD CONSTRAINT one_each UNIQUE (customer)");
        string directory = fleet.DirectoryOf(fleet.Servers[0]) + ".swap";
        await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory });
        LoomMap<long, Order> orders = store.Map<long, Order>("orders");
        orders.AddIndex("customer", order => order.Customer, unique: true);

        await using NpgsqlDataSource source = NpgsqlDataSource.Create(database.ConnectionString);
        using CancellationTokenSource stop = new();
        Task feeding = new OrdersToSql(orders, source).RunAsync(stop.Token);
        await PutAsync("ann", "bob");
        await UntilRowsAsync("ann", "bob");

        await PutAsync("bob", "ann");
        await fleet.UntilAsync("the refusal of a swap", () => database.ReadLog().Contains("constraint \"one_each\""));
        Say("Two orders swap their customers. The table's unique constraint refuses that, and the batch is retried.");

        await ExecuteAsync(
            "ALTER TABLE orders DROP CONSTRAINT one_each, ADD UNIQUE (customer) DEFERRABLE INITIALLY DEFERRED"
        );
        Check(await UntilRowsAsync("bob", "ann"), "With a constraint that is DEFERRABLE, the swap has arrived.");
        await stop.CancelAsync();
        await feeding.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        Task PutAsync(string first, string second) =>
            store.CommitAsync(t =>
            {
                t.Put(orders, 1, new Order(first, 1));
                t.Put(orders, 2, new Order(second, 2));
            });
    }

    private async Task<bool> UntilRowsAsync(params string[] customers)
    {
        List<string> rows = [];
        await fleet.UntilAsync(
            () => $"the rows {string.Join(", ", customers)} in place of {string.Join(", ", rows)}",
            async () =>
            {
                rows = await database.QueryAsync("SELECT customer FROM orders ORDER BY id", row => row.GetString(0));
                return rows.SequenceEqual(customers);
            }
        );
        return rows.Count > 0;
    }

    private async Task ExecuteAsync(string sql) => await database.QueryAsync(sql, _ => 0);
}
