using System.Data.Common;
using Npgsql;
using NpgsqlTypes;

namespace Loom.Bench.Wide.Records;

/// <summary>The value of a column of the type <c>jsonb</c>.</summary>
internal sealed record Jsonb(byte[] Utf8);

/// <summary>
/// The connection of one caller. Each statement is prepared at its first use, which is the cheapest way to call
/// PostgreSQL through Npgsql.
/// </summary>
/// <param name="source">The server.</param>
/// <param name="table">What <c>{table}</c> stands for in a statement.</param>
internal sealed class SqlSession(NpgsqlDataSource source, string table) : IAsyncDisposable
{
    private readonly Dictionary<(string Sql, int Times), NpgsqlBatch> prepared = [];
    private NpgsqlConnection? connection;

    public async Task<List<TRow>> ListAsync<TRow>(string sql, Func<DbDataReader, TRow> read, params object[] values)
    {
        List<TRow> list = [];
        await using NpgsqlDataReader rows = await ReadAsync(sql, values);
        while (await rows.ReadAsync())
        {
            list.Add(read(rows));
        }

        return list;
    }

    public async Task<NpgsqlDataReader> ReadAsync(string sql, params object[] values) =>
        await (await BindAsync(sql, [values])).ExecuteReaderAsync();

    public async Task<object?> ScalarAsync(string sql, params object[] values) =>
        await (await BindAsync(sql, [values])).ExecuteScalarAsync();

    /// <summary>Runs a statement once for each row of values, in one round trip and one transaction.</summary>
    /// <returns>The number of rows that have changed.</returns>
    public async Task<int> ExecuteAsync(string sql, object[][] rows) =>
        await (await BindAsync(sql, rows)).ExecuteNonQueryAsync();

    public ValueTask DisposeAsync() => connection?.DisposeAsync() ?? ValueTask.CompletedTask;

    private async ValueTask<NpgsqlBatch> BindAsync(string sql, object[][] rows)
    {
        bool isPrepared = prepared.TryGetValue((sql, rows.Length), out NpgsqlBatch? batch);
        batch ??= new NpgsqlBatch(connection ??= await source.OpenConnectionAsync());
        for (int i = 0; i < rows.Length; i++)
        {
            if (!isPrepared)
            {
                batch.BatchCommands.Add(Statement(sql, rows[i]));
            }

            for (int column = 0; column < rows[i].Length; column++)
            {
                object value = rows[i][column];
                batch.BatchCommands[i].Parameters[column].Value = value is Jsonb json ? json.Utf8 : value;
            }
        }

        if (!isPrepared)
        {
            await batch.PrepareAsync();
            prepared[(sql, rows.Length)] = batch;
        }

        return batch;
    }

    private NpgsqlBatchCommand Statement(string sql, object[] values)
    {
        NpgsqlBatchCommand statement = new(sql.Replace("{table}", table, StringComparison.Ordinal));
        foreach (object value in values)
        {
            statement.Parameters.Add(
                value is Jsonb ? new() { NpgsqlDbType = NpgsqlDbType.Jsonb } : new NpgsqlParameter()
            );
        }

        return statement;
    }
}
