using Loom.Bench.Cluster;
using static System.FormattableString;

namespace Loom.Bench.Bank;

/// <summary>Three servers, and the processes of <see cref="BankNode"/> that call them.</summary>
internal abstract class BankSystem : IAsyncDisposable
{
    private int banks;
    private long expectedSum;

    /// <summary>Its name in tables.</summary>
    public abstract string Title { get; }

    /// <summary>The processes that have callers.</summary>
    protected abstract IReadOnlyList<ChildProcess> Callers { get; }

    /// <summary>The servers and the callers, each of them once.</summary>
    protected abstract IEnumerable<ChildProcess> Processes { get; }

    public abstract bool Supports(Workload workload);

    public abstract Task StartAsync(CancellationToken token);

    public abstract ValueTask DisposeAsync();

    /// <summary>Loads a new bank beside any earlier ones. All later calls use the new bank.</summary>
    public async Task<Turn> LoadAsync(int records, CancellationToken token)
    {
        banks++;
        expectedSum = Enumerable.Range(0, records).Sum(id => Account.OpeningBalance(id));
        await PlaceLeaderAsync(token);
        await CallAllAsync(Invariant($"open accounts{banks} {records}"), token);
        return await MeasureAsync([Callers[0]], Workload.Named("load"), TimeSpan.Zero, token);
    }

    public async Task<Turn> RunAsync(Workload workload, TimeSpan duration, CancellationToken token)
    {
        await PlaceLeaderAsync(token);
        await CallAllAsync(Invariant($"prepare {workload.Callers}"), token);
        return await MeasureAsync(Callers, workload, duration, token);
    }

    /// <summary>Throws unless the bank holds as much money as it was loaded with.</summary>
    public async Task CheckSumAsync(CancellationToken token)
    {
        long sum = await CallAsync<long>(Callers[0], "sum", TimeSpan.Zero, token);
        if (sum != expectedSum)
        {
            throw new InvalidOperationException($"{Title}: the sum of balances is {sum}, but was {expectedSum}.");
        }
    }

    /// <summary>Moves the leader to where the callers expect it, in a system whose callers depend on that.</summary>
    protected virtual Task PlaceLeaderAsync(CancellationToken token) => Task.CompletedTask;

    protected Task AwaitStartAsync(ChildProcess caller, CancellationToken token) =>
        NodeCommands.AwaitStartAsync(Title, caller, token);

    private Task<T> CallAsync<T>(ChildProcess process, string line, TimeSpan duration, CancellationToken token) =>
        NodeCommands.CallAsync<T>(Title, process, line, duration, token);

    private async Task CallAllAsync(string line, CancellationToken token) =>
        await Task.WhenAll(Callers.Select(process => CallAsync<bool>(process, line, TimeSpan.Zero, token)));

    private async Task<Turn> MeasureAsync(
        IReadOnlyList<ChildProcess> callers,
        Workload workload,
        TimeSpan duration,
        CancellationToken token
    )
    {
        string line = Invariant($"run {workload.Name} {duration.TotalMilliseconds:0}");
        double cpuBefore = CpuSeconds();
        long writtenBefore = WrittenBytes();
        CallerResult[] results = await Task.WhenAll(
            callers.Select(process => CallAsync<CallerResult>(process, line, duration, token))
        );
        if (workload.Writes)
        {
            await ProcessTree.WaitUntilIdleAsync(CpuSeconds, token);
        }

        return new Turn(results, CpuSeconds() - cpuBefore, WrittenBytes() - writtenBefore);
    }

    private long WrittenBytes() => Processes.Sum(process => ProcessTree.WrittenBytes(process.Id));

    private double CpuSeconds() => Processes.Sum(process => ProcessTree.CpuSeconds(process.Id));
}
