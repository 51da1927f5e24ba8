using Loom.Bench.Cluster;
using Loom.Bench.Jobs;
using static System.FormattableString;

namespace Loom.Bench.Bank;

/// <summary>A primary with two standbys, and a process that calls the primary through Npgsql.</summary>
internal sealed class PostgresSystem(string root, TransferLogic logic) : BankSystem
{
    /// <summary>The bank fits into the buffers, and the planner knows that random reads are cheap.</summary>
    public static readonly string[] Settings = ["shared_buffers=1GB", "random_page_cost=1.1"];

    private readonly PostgresServers servers = new(root) { Settings = Settings };
    private ChildProcess? caller;

    public TransferLogic Logic => logic;

    public override string Title => logic == TransferLogic.Sql ? servers.Name : $"{servers.Name}, logic in C#";

    protected override IReadOnlyList<ChildProcess> Callers => caller is null ? [] : [caller];

    protected override IEnumerable<ChildProcess> Processes => servers.Nodes.Concat(Callers);

    /// <summary>The two forms differ only in transfers, so the other workloads run on just one of them.</summary>
    public override bool Supports(Workload workload) =>
        workload.HasOneProcess && (logic == TransferLogic.Sql || workload.Operation == BankOperation.Transfer);

    public override async Task StartAsync(CancellationToken token)
    {
        await servers.StartAsync(token);
        caller = ChildProcess.OfRole([
            BankNode.Role,
            "postgres",
            Invariant($"{servers.PrimaryPort}"),
            logic.ToString(),
        ]);
        await AwaitStartAsync(caller, token);
    }

    public override ValueTask DisposeAsync()
    {
        caller?.Dispose();
        return servers.DisposeAsync();
    }
}
