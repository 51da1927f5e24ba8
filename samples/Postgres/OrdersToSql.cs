using Loom;
using Npgsql;
using Batch = Loom.SubscriptionBatch<long, LoomSamples.Order>;

namespace LoomSamples;

internal sealed record Order(string Customer, decimal Total);

/// <summary>Keeps the table orders equal to the map. Each batch and its position are one transaction of PostgreSQL.</summary>
internal sealed class OrdersToSql(LoomMap<long, Order> orders, NpgsqlDataSource database)
    : LoomSubscription<long, Order>(orders, "sql")
{
    public const string Schema = """
        CREATE TABLE orders (id bigint PRIMARY KEY, customer text NOT NULL, total numeric NOT NULL, is_stale boolean NOT NULL);
        CREATE TABLE orders_position (position text);
        INSERT INTO orders_position VALUES (NULL);
        """;

    public override async Task<string?> GetPositionAsync(CancellationToken cancellationToken)
    {
        await using NpgsqlCommand read = database.CreateCommand("SELECT position FROM orders_position");
        return await read.ExecuteScalarAsync(cancellationToken) as string;
    }

    // The rows are marked and not deleted, so that reports still work during a copy.
    public override Task BeginCopyAsync(Batch batch, CancellationToken cancellationToken) =>
        CommitAsync(batch, [Sql("UPDATE orders SET is_stale = true")], cancellationToken);

    public override Task HandleAsync(Batch batch, CancellationToken cancellationToken)
    {
        List<NpgsqlBatchCommand> commands = [.. batch.Changes.Select(ToSql)];
        if (batch.EndsCopy)
        {
            commands.Add(Sql("DELETE FROM orders WHERE is_stale"));
        }

        return CommitAsync(batch, commands, cancellationToken);
    }

    private static NpgsqlBatchCommand ToSql(LoomChange<long, Order> change) =>
        change.Kind == WatchEventKind.Delete
            ? Sql("DELETE FROM orders WHERE id = $1", change.Key)
            : Sql(
                "INSERT INTO orders VALUES ($1, $2, $3, false) ON CONFLICT (id) DO UPDATE SET customer = $2, total = $3, is_stale = false",
                change.Key,
                change.Value!.Customer,
                change.Value.Total
            );

    private async Task CommitAsync(Batch batch, List<NpgsqlBatchCommand> commands, CancellationToken cancellationToken)
    {
        await using NpgsqlConnection connection = await database.OpenConnectionAsync(cancellationToken);
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync(cancellationToken);

        // A server that was paused here while another one took over finds another position, and commits nothing.
        NpgsqlBatchCommand move = Sql(
            "UPDATE orders_position SET position = $1 WHERE position IS NOT DISTINCT FROM $2",
            batch.Position,
            batch.PreviousPosition
        );
        await using NpgsqlBatch all = new(connection, transaction) { BatchCommands = { move } };
        commands.ForEach(all.BatchCommands.Add);
        await all.ExecuteNonQueryAsync(cancellationToken);
        if (move.Rows != 1)
        {
            throw new InvalidOperationException("Another server has moved the position. Nothing was committed.");
        }

        await transaction.CommitAsync(cancellationToken);
    }

    private static NpgsqlBatchCommand Sql(string text, params object?[] values)
    {
        NpgsqlBatchCommand command = new(text);
        foreach (object? value in values)
        {
            command.Parameters.Add(new NpgsqlParameter { Value = value ?? DBNull.Value });
        }

        return command;
    }
}
