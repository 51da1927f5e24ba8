using Loom.Bench.Cluster;
using Loom.Bench.Wan;
using static System.FormattableString;

namespace Loom.Bench.Bank;

/// <summary>Three processes that each embed a member.</summary>
/// <param name="root">The directory for their data.</param>
/// <param name="wan">
/// The round trips between the members, which then all have callers. Without them, only the leader has callers, as
/// only PostgreSQL's primary has.
/// </param>
/// <param name="clientUrl">If set, the leader serves clients there, and a fourth process calls it too.</param>
/// <param name="build">The Loom.Bench.dll of an earlier build that the members run, or null for this one.</param>
internal sealed class EmbeddedSystem(string root, Links? wan, string? clientUrl, string? build = null) : BankSystem
{
    private readonly Members members = new(root, wan, clientUrl, build);
    private ChildProcess[] clients = [];

    public override string Title => IsEarlierBuild ? "Loom embedded, before" : "Loom embedded";

    public bool IsEarlierBuild => build is not null;

    protected override IReadOnlyList<ChildProcess> Callers =>
        wan is null ? [members.Node(Links.Leader), .. clients] : members.Nodes;

    protected override IEnumerable<ChildProcess> Processes => members.Nodes.Concat(clients);

    public override bool Supports(Workload workload) => !IsEarlierBuild || (workload.HasOneProcess && workload.Writes);

    public override async Task StartAsync(CancellationToken token)
    {
        await members.StartAsync(token);
        if (clientUrl is not null)
        {
            clients = [ChildProcess.OfRole([BankNode.Role, "client", clientUrl])];
            await AwaitStartAsync(clients[0], token);
        }
    }

    public override ValueTask DisposeAsync()
    {
        Array.ForEach(clients, client => client.Dispose());
        return members.DisposeAsync();
    }

    protected override Task PlaceLeaderAsync(CancellationToken token) => NodeCommands.PlaceLeaderAsync(members, token);

    private sealed class Members(string root, Links? wan, string? clientUrl, string? build) : ConsolePeer(root, build)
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
