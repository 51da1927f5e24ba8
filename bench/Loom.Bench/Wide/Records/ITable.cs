namespace Loom.Bench.Wide.Records;

/// <summary>A map or table with two indexes, as far as all sides treat it alike.</summary>
internal interface ITable<T> : IAsyncDisposable
    where T : Item
{
    /// <summary>Creates it empty, with its indexes.</summary>
    Task CreateAsync();

    /// <summary>Inserts records in the fastest way that its interface has.</summary>
    Task LoadAsync(IEnumerable<T> items);

    /// <summary>Does the housekeeping that the store would otherwise do in the middle of some round.</summary>
    Task SettleAsync();

    /// <summary>Streams all records, in any order.</summary>
    IAsyncEnumerable<T> ReadAllAsync();

    /// <summary>Ends the background work that the store would do for a table which is no longer needed.</summary>
    Task AbandonAsync();
}
