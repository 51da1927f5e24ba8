namespace Loom.Bench.Bank;

/// <summary>The bank on a member or a client, written as docs/embed/records.md recommends.</summary>
internal sealed class LoomBank : IBank
{
    private readonly ILoomStore store;
    private readonly LoomMap<long, Account> map;
    private readonly LoomIndex<string, long, Account> byCustomer;
    private readonly LoomIndex<long, long, Account> byBalance;
    private string? cursor;

    public LoomBank(ILoomStore store, string name)
    {
        this.store = store;
        map = new LoomMap<long, Account>(store, name);
        byCustomer = map.AddIndex("customer", account => account.Customer);
        byBalance = map.AddIndex("balance", account => account.Balance);
    }

    public Task LoadAsync(IEnumerable<Account> accounts) => map.LoadAsync(accounts, account => account.Id);

    public async Task PrepareAsync(int callers)
    {
        cursor = (await map.All().ToPageAsync(Workload.PageRecords)).NextCursor;

        // In a live application another caller writes between two pages.
        await store.IncrementAsync("writes-between-pages", 1);
    }

    public ValueTask<List<Account>> NewestAsync(int caller) =>
        ReadAsync(byBalance.All().Descending(), Workload.NewestRecords);

    public ValueTask<List<Account>> LaterPageAsync(int caller) => ReadAsync(map.All(), Workload.PageRecords, cursor);

    public ValueTask<List<Account>> ByCustomerAsync(int caller, string customer) =>
        ReadAsync(byCustomer.EqualTo(customer), Account.PerCustomer);

    public Task TransferAsync(int caller, Posting[] postings) =>
        store.CommitAsync(async t =>
        {
            foreach (Posting posting in postings)
            {
                Account? account = await t.GetAsync(map, posting.AccountId);
                t.Put(map, posting.AccountId, account!.Post(posting.Amount));
            }
        });

    public Task<long> SumAsync() => map.All().SumAsync(account => account.Balance).AsTask();

    /// <summary>The store belongs to the process, which may open further banks in it.</summary>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <summary>The read is local, because PostgreSQL's primary does not ask a quorum either.</summary>
    private static async ValueTask<List<Account>> ReadAsync(
        LoomQuery<long, Account> query,
        int limit,
        string? from = null
    )
    {
        LoomPage<long, Account> page = await query.WithConsistency(ReadConsistency.Local).ToPageAsync(limit, from);
        return [.. page.Items.Select(record => record.Value)];
    }
}
