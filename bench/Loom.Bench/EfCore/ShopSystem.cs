using Loom.Bench.Bank;
using Loom.Bench.Cluster;
using static System.FormattableString;

namespace Loom.Bench.EfCore;

/// <summary>Three servers, and the process of <see cref="ShopNode"/> that calls them.</summary>
internal abstract class ShopSystem : IAsyncDisposable
{
    public abstract string Title { get; }

    protected abstract ChildProcess Caller { get; }

    /// <summary>The servers and the caller, each of them once.</summary>
    protected abstract IEnumerable<ChildProcess> Processes { get; }

    /// <summary>Throws unless two databases answer a call alike.</summary>
    /// <returns>The mean number of rows in an answer.</returns>
    public static async Task<double> CompareAsync(
        ShopCall call,
        ShopSystem one,
        ShopSystem other,
        CancellationToken token
    )
    {
        ShopAnswer first = await one.AskAsync<ShopAnswer>($"answer {call.Name}", token);
        ShopAnswer second = await other.AskAsync<ShopAnswer>($"answer {call.Name}", token);
        return first == second && first.Rows > 0
            ? first.Rows
            : throw new InvalidOperationException(
                $"The answers to '{call.Name}' differ or are empty.\n{one.Title}: {first}\n{other.Title}: {second}"
            );
    }

    public abstract ValueTask DisposeAsync();

    public Task<T> AskAsync<T>(string line, CancellationToken token) =>
        NodeCommands.CallAsync<T>(Title, Caller, line, TimeSpan.Zero, token);

    public async Task<ShopTurn> RunAsync(ShopCall call, TimeSpan duration, int seed, CancellationToken token)
    {
        await PlaceLeaderAsync(token);
        double before = CpuSeconds();
        ShopTurn turn = await NodeCommands.CallAsync<ShopTurn>(
            Title,
            Caller,
            RunLine(call, duration, seed),
            duration,
            token
        );
        if (call.Writes)
        {
            await WaitUntilIdleAsync(token);
        }

        return turn with
        {
            CpuSeconds = CpuSeconds() - before,
        };
    }

    /// <summary>Throws unless the customers have as much money as they were loaded with.</summary>
    public async Task CheckSumAsync(CancellationToken token)
    {
        if (!await AskAsync<bool>("balanced", token))
        {
            throw new InvalidOperationException($"{Title}: the transfers have changed the sum of balances.");
        }
    }

    public Task WaitUntilIdleAsync(CancellationToken token) => ProcessTree.WaitUntilIdleAsync(CpuSeconds, token);

    protected static string RunLine(ShopCall call, TimeSpan duration, int seed) =>
        Invariant($"run {call.Name} {duration.TotalMilliseconds:0} {seed}");

    protected virtual Task PlaceLeaderAsync(CancellationToken token) => Task.CompletedTask;

    private double CpuSeconds() => Processes.Sum(process => ProcessTree.CpuSeconds(process.Id));
}
