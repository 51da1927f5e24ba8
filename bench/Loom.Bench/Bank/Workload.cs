namespace Loom.Bench.Bank;

internal enum BankOperation
{
    Load,
    Newest,
    LaterPage,
    ByCustomer,
    Transfer,
}

/// <summary>An operation of the bank, and who calls it.</summary>
/// <param name="Name">Its name on the command line.</param>
/// <param name="Title">Its name in tables.</param>
/// <param name="Operation">What each caller repeats.</param>
/// <param name="Callers">The concurrent callers in each process that has any.</param>
/// <param name="Contention">Which accounts a transfer chooses.</param>
/// <param name="IsWan">True if the members are far apart, and each of them has callers.</param>
/// <param name="HasRivalClient">True if a client has callers too, at the same time as the embedded leader.</param>
internal sealed record Workload(
    string Name,
    string Title,
    BankOperation Operation,
    int Callers = 1,
    Contention Contention = default,
    bool IsWan = false,
    bool HasRivalClient = false
)
{
    public const int NewestRecords = 20;
    public const int PageRecords = 50;

    /// <summary>Lists come before transfers, so that they read the same bank however many transfers a system makes.</summary>
    public static readonly Workload[] All =
    [
        new("load", "load, per record", BankOperation.Load),
        new("newest", "the newest 20 by an index", BankOperation.Newest),
        new("newest-16", "the newest 20 by an index", BankOperation.Newest, 16),
        new("page", "a later page with a cursor", BankOperation.LaterPage),
        new("by-index", "50 records by an index", BankOperation.ByCustomer),
        new("transfer", "transfer, any three", BankOperation.Transfer, 64),
        new("one-hot", "transfer, one among 10", BankOperation.Transfer, 64, new(10, 1)),
        new("all-hot", "transfer, all among 10", BankOperation.Transfer, 64, new(10, 3)),
        new(
            "rival-1",
            "transfer, one record in every commit",
            BankOperation.Transfer,
            1,
            new(1, 1),
            HasRivalClient: true
        ),
        new(
            "rival-16",
            "transfer, one record in every commit",
            BankOperation.Transfer,
            16,
            new(1, 1),
            HasRivalClient: true
        ),
        new("wan-one", "transfer, one record in every commit", BankOperation.Transfer, 100, new(1, 1), IsWan: true),
        new("wan-hot", "transfer, all among 10", BankOperation.Transfer, 21, new(10, 3), IsWan: true),
    ];

    /// <summary>Whether only one process has callers, so that each system can run the workload.</summary>
    public bool HasOneProcess => !IsWan && !HasRivalClient;

    public bool Writes => Operation is BankOperation.Load or BankOperation.Transfer;

    public static Workload Named(string name) => All.Single(workload => workload.Name == name);
}
