using Loom.Bench.Cluster;

namespace Loom.Bench.Bank;

/// <summary>Three processes of <c>loom serve</c>, and a fourth one that calls the leader through Loom.Client.</summary>
internal sealed class ClientSystem(string root) : BankSystem
{
    private readonly LoomNodePeer nodes = new(root, extra: LoomSettings.Flags);
    private ChildProcess? caller;

    public override string Title => "Loom.Client";

    protected override IReadOnlyList<ChildProcess> Callers => caller is null ? [] : [caller];

    protected override IEnumerable<ChildProcess> Processes => nodes.Nodes.Concat(Callers);

    public override bool Supports(Workload workload) => workload.HasOneProcess;

    public override async Task StartAsync(CancellationToken token)
    {
        await nodes.StartAsync(token);
        caller = ChildProcess.OfRole([BankNode.Role, "client", nodes.Endpoints[await nodes.LeaderAsync()]]);
        await AwaitStartAsync(caller, token);
    }

    public override ValueTask DisposeAsync()
    {
        caller?.Dispose();
        return nodes.DisposeAsync();
    }
}
