using System.Text.Json;
using Loom.Bench.Cluster;
using static System.FormattableString;

namespace Loom.Bench.Wide;

/// <summary>The servers of one store, and the process of <see cref="WideNode"/> that calls them.</summary>
/// <param name="title">Its name in messages.</param>
/// <param name="servers">The servers. An embedded member is also the caller.</param>
/// <param name="caller">The process that has the callers.</param>
internal sealed class Deployment(string title, IEnumerable<ChildProcess> servers, ChildProcess caller)
{
    private readonly int[] processes = [.. servers.Append(caller).Select(process => process.Id).Distinct()];

    public string Title => title;

    /// <summary>Moves the leader to where the callers expect it, in a store whose callers depend on that.</summary>
    public Func<CancellationToken, Task> PlaceLeaderAsync { get; init; } = _ => Task.CompletedTask;

    /// <summary>Closes the previous suite, and opens another.</summary>
    public Task OpenAsync(Shape shape, int records, CancellationToken token) =>
        AskAsync<bool>(Invariant($"open {shape.Name} {records}"), token);

    public async Task LoadAsync(Side side, CancellationToken token)
    {
        await PlaceLeaderAsync(token);
        await AskAsync<bool>($"load {side}", token);
        await WaitUntilIdleAsync(token);
    }

    public Task<Answer> ReadStateAsync(Side side, CancellationToken token) => AskAsync<Answer>($"state {side}", token);

    public async Task<Turn> TakeTurnAsync(Case running, TurnOrder order, CancellationToken token)
    {
        string json = JsonSerializer.Serialize(order);
        await PlaceLeaderAsync(token);
        if (running.Before is not null)
        {
            await AskAsync<bool>($"before {json}", token);
            await WaitUntilIdleAsync(token);
        }

        CompilerClock compiler = new(processes);
        double cpuBefore = CpuSeconds();
        double callSeconds = await AskAsync<double>($"run {json}", token);
        if (running.Writes)
        {
            await WaitUntilIdleAsync(token);
        }

        double cpuSeconds = CpuSeconds() - cpuBefore;
        double compilerSeconds = compiler.Seconds;

        // The answers come in a response of their own, so that sending them is not timed.
        Answer[] answers = await AskAsync<Answer[]>("answers", token);
        Answer left = default;
        if (running.After is not null)
        {
            left = await AskAsync<Answer>($"after {json}", token);
            await WaitUntilIdleAsync(token);
        }

        return new Turn(answers, left, callSeconds, cpuSeconds, compilerSeconds);
    }

    private Task<T> AskAsync<T>(string line, CancellationToken token) =>
        NodeCommands.CallAsync<T>(title, caller, line, TimeSpan.Zero, token);

    private Task WaitUntilIdleAsync(CancellationToken token) => ProcessTree.WaitUntilIdleAsync(CpuSeconds, token);

    private double CpuSeconds() => processes.Sum(ProcessTree.CpuSeconds);
}
