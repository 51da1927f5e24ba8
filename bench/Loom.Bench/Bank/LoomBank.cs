namespace Loom.Bench.Bank;

/// <summary>The bank on a member or a client, written as docs/embed/records.md recommends.</summary>
internal sealed class LoomBank
{
    private readonly ILoomStore store;
    private readonly LoomMap<long, Account> map;
    private readonly int records;

    public LoomBank(ILoomStore store, int records)
    {
        this.store = store;
        this.records = records;
        map = new LoomMap<long, Account>(store, "accounts");
        map.AddIndex("customer", account => account.Customer);
        map.AddIndex("balance", account => account.Balance);
    }

    public Task<long> LoadAsync() =>
        map.LoadAsync(Enumerable.Range(0, records).Select(id => Account.Open(id, records)), account => account.Id);

    public async Task<CallerResult> RunAsync(Workload workload, TimeSpan duration)
    {
        long allocatedBefore = GC.GetTotalAllocatedBytes(precise: true);
        CallerLoop loop = new(duration, () =>
            TransferAsync(Posting.RandomTransfer(workload.Contention, records, Random.Shared))
        );
        CallerResult result = await loop.RunAsync(workload.Callers);
        return result with { AllocatedBytes = GC.GetTotalAllocatedBytes(precise: true) - allocatedBefore };
    }

    /// <summary>Returns the sum of all balances, with every transfer that has been acknowledged.</summary>
    public Task<long> SumAsync() => map.SumAsync(account => account.Balance);

    private Task<Revision> TransferAsync(Posting[] postings) =>
        store.CommitAsync(async t =>
        {
            foreach (Posting posting in postings)
            {
                Account? account = await t.GetAsync(map, posting.AccountId);
                t.Put(map, posting.AccountId, account!.Post(posting.Amount));
            }
        });
}
