namespace Loom.Bench.Bank;

/// <summary>The accounts in one map or table, as an application uses them.</summary>
internal interface IBank : IAsyncDisposable
{
    /// <summary>Creates the map or table with its indexes, and then fills it.</summary>
    Task LoadAsync(IEnumerable<Account> accounts);

    /// <summary>Does what callers need and what is not measured, such as opening their connections.</summary>
    Task PrepareAsync(int callers);

    /// <summary>Reads the end of the index of balances backwards, as an application lists its newest records.</summary>
    ValueTask<List<Account>> NewestAsync(int caller);

    /// <summary>Reads the second page of all accounts, which has nearly the whole bank behind it.</summary>
    ValueTask<List<Account>> LaterPageAsync(int caller);

    ValueTask<List<Account>> ByCustomerAsync(int caller, string customer);

    /// <summary>Applies all postings in one transaction.</summary>
    Task TransferAsync(int caller, Posting[] postings);

    /// <summary>Returns the sum of all balances, with every transfer that has been acknowledged.</summary>
    Task<long> SumAsync();
}
