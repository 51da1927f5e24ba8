using Loom.Bench.Cluster;
using Loom.Bench.Wan;
using static System.FormattableString;

namespace Loom.Bench.Bank;

/// <summary>Three processes of <see cref="BankNode"/> that each embed a member.</summary>
/// <param name="root">The directory for their data.</param>
/// <param name="wan">The round trips between the members, which then all have callers. Without them, only the leader has.</param>
/// <param name="clientUrl">If set, the leader serves clients there, and a fourth process calls it too.</param>
internal sealed class BankSystem(string root, Links? wan, string? clientUrl) : IAsyncDisposable
{
    private readonly Members members = new(root, wan, clientUrl);
    private ChildProcess[] clients = [];
    private long expectedSum;

    /// <summary>The processes that have callers.</summary>
    private IReadOnlyList<ChildProcess> Callers =>
        wan is null ? [members.Node(Links.Leader), .. clients] : members.Nodes;

    /// <summary>Starts the processes, and loads the bank.</summary>
    public async Task StartAsync(int records, CancellationToken token)
    {
        await members.StartAsync(token);
        if (clientUrl is not null)
        {
            clients = [ChildProcess.OfRole([BankNode.Role, "client", clientUrl])];
            await NodeCommands.AwaitStartAsync(members.Name, clients[0], token);
        }

        expectedSum = Enumerable.Range(0, records).Sum(id => Account.OpeningBalance(id));
        await NodeCommands.PlaceLeaderAsync(members, token);
        await CallAllAsync<bool>(Invariant($"open {records}"), TimeSpan.Zero, token);
        await CallAsync<long>(Callers[0], "load", TimeSpan.Zero, token);
        await ProcessTree.WaitUntilIdleAsync(CpuSeconds, token);
    }

    public async Task<Turn> RunAsync(Workload workload, TimeSpan duration, CancellationToken token)
    {
        await NodeCommands.PlaceLeaderAsync(members, token);
        double cpuBefore = CpuSeconds();
        string line = Invariant($"run {workload.Name} {duration.TotalMilliseconds:0}");
        CallerResult[] results = await CallAllAsync<CallerResult>(line, duration, token);
        await ProcessTree.WaitUntilIdleAsync(CpuSeconds, token);
        return new Turn(results, CpuSeconds() - cpuBefore);
    }

    /// <summary>Throws unless the bank holds as much money as it was loaded with.</summary>
    public async Task CheckSumAsync(CancellationToken token)
    {
        long sum = await CallAsync<long>(Callers[0], "sum", TimeSpan.Zero, token);
        if (sum != expectedSum)
        {
            throw new InvalidOperationException($"The sum of balances is {sum}, but was {expectedSum}.");
        }
    }

    public ValueTask DisposeAsync()
    {
        Array.ForEach(clients, client => client.Dispose());
        return members.DisposeAsync();
    }

    private Task<T> CallAsync<T>(ChildProcess process, string line, TimeSpan duration, CancellationToken token) =>
        NodeCommands.CallAsync<T>(members.Name, process, line, duration, token);

    private Task<T[]> CallAllAsync<T>(string line, TimeSpan duration, CancellationToken token) =>
        Task.WhenAll(Callers.Select(process => CallAsync<T>(process, line, duration, token)));

    private double CpuSeconds() => members.Nodes.Concat(clients).Sum(process => ProcessTree.CpuSeconds(process.Id));

    private sealed class Members(string root, Links? wan, string? clientUrl) : ConsolePeer(root)
    {
        public override string Name => "Loom embedded";

        public override string Meaning => "flushed on two of three members";

        protected override bool LoadOnLeaderOnly => wan is null;

        public override bool Supports(string operation) => false;

        protected override IEnumerable<string> NodeArguments(int index, int[] ports, string directory) =>
            [
                BankNode.Role,
                .. index == Links.Leader && clientUrl is not null ? ["server", clientUrl] : (string[])["member"],
                directory,
                Invariant($"{index}"),
                string.Join(',', ports),
                string.Join(',', wan?.Milliseconds ?? [0, 0, 0]),
            ];
    }
}
