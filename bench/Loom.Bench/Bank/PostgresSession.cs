using Npgsql;

namespace Loom.Bench.Bank;

/// <summary>
/// The connection of one caller. Its statements are prepared once and reused with typed parameters, which is the
/// cheapest way to call PostgreSQL through Npgsql.
/// </summary>
internal sealed class PostgresSession : IAsyncDisposable
{
    private readonly NpgsqlConnection connection;
    private readonly NpgsqlBatch newest;
    private readonly NpgsqlBatch page;
    private readonly NpgsqlBatch byCustomer;
    private readonly NpgsqlBatch transfer;
    private readonly NpgsqlBatch beginAndLock;
    private readonly NpgsqlBatch writeAndCommit;

    private PostgresSession(NpgsqlConnection connection, string table)
    {
        this.connection = connection;
        string select = $"SELECT * FROM {table}";
        newest = Batch([Statement($"{select} ORDER BY balance DESC LIMIT {Workload.NewestRecords}")]);
        page = Batch([Statement($"{select} WHERE id > $1 ORDER BY id LIMIT {Workload.PageRecords}", numbers: 1)]);
        byCustomer = Batch([Statement($"{select} WHERE customer = $1 LIMIT {Account.PerCustomer}")]);
        byCustomer.BatchCommands[0].Parameters.Add(new NpgsqlParameter<string> { TypedValue = "" });

        string add = $"UPDATE {table} SET balance = balance + $2, postings = postings + 1 WHERE id = $1";
        string set = $"UPDATE {table} SET balance = $2, postings = $3 WHERE id = $1";
        transfer = Batch(ForEachPosting(add, numbers: 2));
        beginAndLock = Batch([Statement("BEGIN"), .. ForEachPosting($"{select} WHERE id = $1 FOR UPDATE", numbers: 1)]);
        writeAndCommit = Batch([.. ForEachPosting(set, numbers: 3), Statement("COMMIT")]);
    }

    private NpgsqlBatch[] Batches => [newest, page, byCustomer, transfer, beginAndLock, writeAndCommit];

    public static async Task<PostgresSession> OpenAsync(NpgsqlDataSource source, string table)
    {
        PostgresSession session = new(await source.OpenConnectionAsync(), table);
        foreach (NpgsqlBatch batch in session.Batches)
        {
            await batch.PrepareAsync();
        }

        return session;
    }

    public ValueTask<List<Account>> NewestAsync() => ReadAsync(newest);

    public ValueTask<List<Account>> PageAsync(long afterId)
    {
        Bind(page.BatchCommands[0], afterId);
        return ReadAsync(page);
    }

    public ValueTask<List<Account>> ByCustomerAsync(string customer)
    {
        ((NpgsqlParameter<string>)byCustomer.BatchCommands[0].Parameters[0]).TypedValue = customer;
        return ReadAsync(byCustomer);
    }

    /// <summary>A batch is one implicit transaction, and the table's constraint refuses an overdraft.</summary>
    public Task TransferInSqlAsync(Posting[] postings)
    {
        for (int i = 0; i < postings.Length; i++)
        {
            Bind(transfer.BatchCommands[i], postings[i].AccountId, postings[i].Amount);
        }

        return transfer.ExecuteNonQueryAsync();
    }

    public async Task TransferInCSharpAsync(Posting[] postings)
    {
        for (int i = 0; i < postings.Length; i++)
        {
            // The first statement of this batch is BEGIN.
            Bind(beginAndLock.BatchCommands[i + 1], postings[i].AccountId);
        }

        List<Account> accounts = await ReadAsync(beginAndLock);
        for (int i = 0; i < postings.Length; i++)
        {
            Account posted = accounts[i].Post(postings[i].Amount);
            Bind(writeAndCommit.BatchCommands[i], posted.Id, posted.Balance, posted.Postings);
        }

        await writeAndCommit.ExecuteNonQueryAsync();
    }

    public ValueTask DisposeAsync()
    {
        Array.ForEach(Batches, batch => batch.Dispose());
        return connection.DisposeAsync();
    }

    private static async ValueTask<List<Account>> ReadAsync(NpgsqlBatch batch)
    {
        List<Account> accounts = [];
        await using NpgsqlDataReader rows = await batch.ExecuteReaderAsync();
        do
        {
            while (await rows.ReadAsync())
            {
                accounts.Add(AccountRows.Read(rows));
            }
        } while (await rows.NextResultAsync());

        return accounts;
    }

    private static void Bind(NpgsqlBatchCommand statement, params ReadOnlySpan<long> numbers)
    {
        for (int i = 0; i < numbers.Length; i++)
        {
            ((NpgsqlParameter<long>)statement.Parameters[i]).TypedValue = numbers[i];
        }
    }

    /// <summary>Returns a statement with so many parameters of the type bigint.</summary>
    private static NpgsqlBatchCommand Statement(string sql, int numbers = 0)
    {
        NpgsqlBatchCommand statement = new(sql);
        for (int i = 0; i < numbers; i++)
        {
            statement.Parameters.Add(new NpgsqlParameter<long> { TypedValue = 0 });
        }

        return statement;
    }

    private static NpgsqlBatchCommand[] ForEachPosting(string sql, int numbers) =>
        [.. Enumerable.Range(0, Posting.PerTransfer).Select(_ => Statement(sql, numbers))];

    private NpgsqlBatch Batch(NpgsqlBatchCommand[] statements)
    {
        NpgsqlBatch batch = new(connection);
        Array.ForEach(statements, batch.BatchCommands.Add);
        return batch;
    }
}
