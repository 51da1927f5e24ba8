using Loom.Bench.Cluster;
using Loom.Bench.Jobs;
using Loom.Bench.Wan;
using static System.FormattableString;

namespace Loom.Bench.EfCore;

/// <summary>A primary with two standbys, and a process that calls the primary through EF Core and Npgsql.</summary>
/// <param name="options">The options of the run.</param>
/// <param name="wan">The caller is as far from the primary as Loom's follower is from its leader.</param>
internal sealed class PostgresShop(ShopOptions options, Links wan) : ShopSystem
{
    private readonly PostgresServers servers = new(Path.Combine(options.Root, "postgres"))
    {
        Settings = PostgresServers.ForQueries,
    };

    private readonly PeerRelays relays = new(wan);
    private ChildProcess? caller;

    public override string Title => field ??= servers.Name;

    /// <summary>The connection string of the primary, without a delay.</summary>
    public string Connection => ConnectionTo(servers.PrimaryPort);

    protected override ChildProcess Caller => caller!;

    /// <summary>Starts the servers, and generates the rows.</summary>
    public async Task StartAsync(CancellationToken token)
    {
        await servers.StartAsync(token);
        relays.Forward(Links.Leader, servers.PrimaryPort, LoomShop.Follower);
        string connection = ConnectionTo(relays.Ports[Links.Leader]);
        caller = ChildProcess.OfRole([ShopNode.Role, "postgres", Invariant($"{options.Rows}"), connection]);
        await NodeCommands.AwaitStartAsync(Title, caller, token);
        await AskAsync<bool>("fill", token);
    }

    public override ValueTask DisposeAsync()
    {
        caller?.Dispose();
        relays.Dispose();
        return servers.DisposeAsync();
    }

    private string ConnectionTo(int port) => PostgresServers.ConnectionTo(port, more: options.Npgsql);
}
