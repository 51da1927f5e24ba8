using Npgsql;

namespace Loom.Bench.Bank;

/// <summary>Where the rule of a transfer runs when the bank is in PostgreSQL.</summary>
internal enum TransferLogic
{
    /// <summary>In one pipelined batch of statements, which needs one round trip.</summary>
    Sql,

    /// <summary>In the application, as with Loom. It reads and locks in one round trip, and writes in another.</summary>
    CSharp,
}

/// <summary>The bank in a table of PostgreSQL. Each caller keeps a connection, so no call pays for a pool.</summary>
internal sealed class PostgresBank(NpgsqlDataSource source, string table, TransferLogic logic) : IBank
{
    private readonly List<PostgresSession> sessions = [];

    public async Task LoadAsync(IEnumerable<Account> accounts)
    {
        await ExecuteAsync(AccountRows.CreateTable(table));
        await using NpgsqlConnection connection = await source.OpenConnectionAsync();
        await using NpgsqlBinaryImporter copy = await connection.BeginBinaryImportAsync(
            $"COPY {table} FROM STDIN (FORMAT BINARY)"
        );
        foreach (Account account in accounts)
        {
            AccountRows.Write(copy, account);
        }

        await copy.CompleteAsync();
    }

    public async Task PrepareAsync(int callers)
    {
        if (sessions.Count == 0)
        {
            // The planner needs statistics, and autovacuum would gather them only in the middle of some round.
            await ExecuteAsync($"VACUUM ANALYZE {table}");
        }

        while (sessions.Count < callers)
        {
            sessions.Add(await PostgresSession.OpenAsync(source, table));
        }
    }

    public ValueTask<List<Account>> NewestAsync(int caller) => sessions[caller].NewestAsync();

    public ValueTask<List<Account>> LaterPageAsync(int caller) =>
        sessions[caller].PageAsync(afterId: Workload.PageRecords - 1);

    public ValueTask<List<Account>> ByCustomerAsync(int caller, string customer) =>
        sessions[caller].ByCustomerAsync(customer);

    public Task TransferAsync(int caller, Posting[] postings) =>
        logic == TransferLogic.Sql
            ? sessions[caller].TransferInSqlAsync(postings)
            : sessions[caller].TransferInCSharpAsync(postings);

    public async Task<long> SumAsync() => (long)(await ExecuteAsync($"SELECT sum(balance)::bigint FROM {table}"))!;

    public async ValueTask DisposeAsync()
    {
        foreach (PostgresSession session in sessions)
        {
            await session.DisposeAsync();
        }
    }

    private async Task<object?> ExecuteAsync(string sql)
    {
        await using NpgsqlCommand command = source.CreateCommand(sql);
        return await command.ExecuteScalarAsync();
    }
}
