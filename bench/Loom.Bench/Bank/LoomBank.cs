namespace Loom.Bench.Bank;

/// <summary>The bank on a member or a client, written as docs/embed/records.md recommends.</summary>
internal sealed class LoomBank : IBank
{
    private readonly ILoomStore store;
    private readonly LoomMap<long, Account> map;
    private string? cursor;

    public LoomBank(ILoomStore store, string name)
    {
        this.store = store;
        map = new LoomMap<long, Account>(store, name);
        map.AddIndex("customer", account => account.Customer);
        map.AddIndex("balance", account => account.Balance);
    }

    public Task LoadAsync(IEnumerable<Account> accounts) => map.LoadAsync(accounts, account => account.Id);

    public async Task PrepareAsync(int callers)
    {
        cursor = (await map.ToPageAsync(Workload.PageRecords)).NextCursor;

        // In a live application another caller writes between two pages.
        await store.IncrementAsync("writes-between-pages", 1);
    }

    public ValueTask<List<Account>> NewestAsync(int caller) =>
        ReadAsync(map.OrderByDescending(account => account.Balance), Workload.NewestRecords);

    public ValueTask<List<Account>> LaterPageAsync(int caller) => ReadAsync(map, Workload.PageRecords, cursor);

    public ValueTask<List<Account>> ByCustomerAsync(int caller, string customer) =>
        ReadAsync(map.Where(account => account.Customer == customer), Account.PerCustomer);

    public Task TransferAsync(int caller, Posting[] postings) =>
        store.CommitAsync(async t =>
        {
            foreach (Posting posting in postings)
            {
                Account? account = await t.GetAsync(map, posting.AccountId);
                t.Put(map, posting.AccountId, account!.Post(posting.Amount));
            }
        });

    public Task<long> SumAsync() => map.SumAsync(account => account.Balance);

    /// <summary>The store belongs to the process, which may open further banks in it.</summary>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <summary>The read is local, because PostgreSQL's primary does not ask a quorum either.</summary>
    private static async ValueTask<List<Account>> ReadAsync(
        LoomQuery<long, Account> query,
        int limit,
        string? from = null
    )
    {
        Page<Account> page = await query.WithConsistency(ReadConsistency.Local).ToPageAsync(limit, from);
        return [.. page.Items];
    }
}
