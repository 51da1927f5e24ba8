using System.Diagnostics;

namespace Loom.Bench.Bank;

/// <summary>Runs workloads on one bank, in the process of its callers.</summary>
internal sealed class BankCallers(IBank bank, int records)
{
    public IBank Bank => bank;

    public async Task<CallerResult> RunAsync(Workload workload, TimeSpan duration)
    {
        long allocatedBefore = GC.GetTotalAllocatedBytes(precise: true);
        CallerResult result =
            workload.Operation == BankOperation.Load
                ? await LoadAsync()
                : await new CallerLoop(duration, CallOf(workload)).RunAsync(workload.Callers);
        return result with { AllocatedBytes = GC.GetTotalAllocatedBytes(precise: true) - allocatedBefore };
    }

    /// <summary>A list that came back short would only look fast, so it ends the run.</summary>
    private static async Task ExpectAsync(int count, ValueTask<List<Account>> list)
    {
        int found = (await list).Count;
        if (found != count)
        {
            throw new InvalidOperationException($"A list has {found} records, and should have {count}.");
        }
    }

    private async Task<CallerResult> LoadAsync()
    {
        Stopwatch clock = Stopwatch.StartNew();
        await bank.LoadAsync(Enumerable.Range(0, records).Select(id => Account.Open(id, records)));
        return new CallerResult(records / clock.Elapsed.TotalSeconds, records);
    }

    private Func<int, Task> CallOf(Workload workload) =>
        workload.Operation switch
        {
            BankOperation.Newest => caller => ExpectAsync(Workload.NewestRecords, bank.NewestAsync(caller)),
            BankOperation.LaterPage => caller => ExpectAsync(Workload.PageRecords, bank.LaterPageAsync(caller)),
            BankOperation.ByCustomer => caller =>
                ExpectAsync(Account.PerCustomer, bank.ByCustomerAsync(caller, RandomCustomer())),
            BankOperation.Transfer => caller =>
                bank.TransferAsync(caller, Posting.RandomTransfer(workload.Contention, records)),
            _ => throw new ArgumentOutOfRangeException(nameof(workload)),
        };

    private string RandomCustomer() => Account.CustomerName(Random.Shared.Next(records / Account.PerCustomer));
}
