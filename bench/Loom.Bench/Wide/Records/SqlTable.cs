using System.Data.Common;
using Npgsql;
using NpgsqlTypes;
using static System.FormattableString;

namespace Loom.Bench.Wide.Records;

/// <summary>The records in a table of PostgreSQL. Columns are faster there than one JSON value.</summary>
internal sealed class SqlTable<T>(NpgsqlDataSource source, string name) : ITable<T>
    where T : Item, new()
{
    private static readonly string[] Columns = new T().Columns();
    private static readonly string[] Names = [.. Columns.Select(column => column.Split(' ')[0])];

    private readonly SqlSession?[] sessions = new SqlSession?[Call.MaxCallers];

    /// <summary>The statement that inserts the values of <see cref="Item.ToRow"/>.</summary>
    public static string Insert { get; } =
        $"INSERT INTO {{table}} VALUES ({string.Join(", ", Names.Select((_, i) => Invariant($"${i + 1}")))})";

    /// <summary>The statement that replaces a row with the values of <see cref="Item.ToRow"/>.</summary>
    public static string Replace { get; } =
        $"UPDATE {{table}} SET {string.Join(", ", Names.Select((column, i) => Invariant($"{column} = ${i + 1}")).Skip(1))} WHERE id = $1";

    /// <summary>The connection of the caller that makes a call. Each keeps its own, so that no call pays for a pool.</summary>
    public SqlSession this[Call call] => sessions[call.Caller] ??= new SqlSession(source, name);

    public Task CreateAsync() =>
        ExecuteAsync(
            $"CREATE TABLE {name} ({string.Join(", ", Columns)}); CREATE INDEX ON {name} (created); CREATE INDEX ON {name} (owner)"
        );

    public async Task LoadAsync(IEnumerable<T> items)
    {
        await using NpgsqlConnection connection = await source.OpenConnectionAsync();
        await using NpgsqlBinaryImporter copy = await connection.BeginBinaryImportAsync(
            $"COPY {name} FROM STDIN (FORMAT BINARY)"
        );
        foreach (T item in items)
        {
            Write(copy, item);
        }

        await copy.CompleteAsync();
    }

    public async Task SettleAsync()
    {
        await ExecuteAsync($"VACUUM ANALYZE {name}");
        await ExecuteAsync("CHECKPOINT");
    }

    public IAsyncEnumerable<T> ReadAllAsync() => StreamAsync(default, "SELECT * FROM {table}");

    /// <summary>Runs a query that selects all columns.</summary>
    public Task<List<T>> ListAsync(Call call, string sql, params object[] values) =>
        this[call].ListAsync(sql, Read, values);

    /// <summary>Runs a query that selects all columns, and keeps only one row at a time.</summary>
    public async IAsyncEnumerable<T> StreamAsync(Call call, string sql)
    {
        await using NpgsqlDataReader rows = await this[call].ReadAsync(sql);
        while (await rows.ReadAsync())
        {
            yield return Read(rows);
        }
    }

    /// <summary>Runs statements that cannot be prepared.</summary>
    public async Task ExecuteAsync(string sql)
    {
        await using NpgsqlCommand command = source.CreateCommand(sql);
        await command.ExecuteNonQueryAsync();
    }

    public Task AbandonAsync() => ExecuteAsync($"DROP TABLE {name}");

    public async ValueTask DisposeAsync()
    {
        foreach (SqlSession session in sessions.OfType<SqlSession>())
        {
            await session.DisposeAsync();
        }
    }

    private static T Read(DbDataReader row)
    {
        T item = new();
        item.Read(row);
        return item;
    }

    private static void Write(NpgsqlBinaryImporter copy, T item)
    {
        copy.StartRow();
        foreach (object value in item.ToRow())
        {
            if (value is Jsonb json)
            {
                copy.Write(json.Utf8, NpgsqlDbType.Jsonb);
            }
            else
            {
                copy.Write(value);
            }
        }
    }
}
