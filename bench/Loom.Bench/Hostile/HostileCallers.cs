using Loom.Bench.Cluster;

namespace Loom.Bench.Hostile;

/// <summary>
/// The callers of one load, in a process of their own. In the one of the client that is measured, their responses would
/// fill its memory and take its threads: its latency would tell what the callers do to themselves.
/// </summary>
internal sealed class HostileCallers : IDisposable
{
    public const string Role = "hostile-callers";

    private const string Ready = "ready";

    private readonly ChildProcess process;

    private HostileCallers(ChildProcess process) => this.process = process;

    /// <summary>They call from now on, until they are disposed.</summary>
    public static async Task<HostileCallers> StartAsync(HostileLoad load, IReadOnlyList<string> endpoints, string root)
    {
        HostileCallers callers = new(
            ChildProcess.StartSelf([Role, load.Name, .. endpoints], Path.Combine(root, "callers.log"))
        );
        return await callers.process.Output.ReadLineAsync() == Ready
            ? callers
            : throw new InvalidOperationException($"the callers of '{load.Name}' did not start; see {root}");
    }

    /// <summary>
    /// The process itself. Arguments: the load, then the members' endpoints. It ends with its standard input.
    /// </summary>
    public static async Task<int> RunAsync(string[] args)
    {
        using CancellationTokenSource end = new();
        Task load = HostileLoads.All.Single(load => load.Name == args[0]).RunAsync(args[1..], end.Token);
        Console.WriteLine(Ready);
        while (await Console.In.ReadLineAsync(CancellationToken.None) is not null) { }

        await end.CancelAsync();
        await load;
        return 0;
    }

    public void Dispose() => process.Dispose();
}
