namespace Loom.Bench.Bank;

/// <summary>Transfers that meet on an account, and who makes them.</summary>
/// <param name="Name">Its name on the command line.</param>
/// <param name="Title">Its name in tables.</param>
/// <param name="Callers">The concurrent callers in each process that has any.</param>
/// <param name="Contention">Which accounts a transfer chooses.</param>
/// <param name="IsWan">
/// True if the members are far apart, and each of them has callers. Otherwise a client has callers, at the same time as
/// the embedded leader.
/// </param>
internal sealed record Workload(string Name, string Title, int Callers, Contention Contention, bool IsWan)
{
    public static readonly Workload[] All =
    [
        new("rival-1", "transfer, one record in every commit", 1, new(1, 1), IsWan: false),
        new("rival-16", "transfer, one record in every commit", 16, new(1, 1), IsWan: false),
        new("wan-one", "transfer, one record in every commit", 100, new(1, 1), IsWan: true),
        new("wan-hot", "transfer, all among 10", 21, new(10, 3), IsWan: true),
    ];

    public static Workload Named(string name) => All.Single(workload => workload.Name == name);
}
