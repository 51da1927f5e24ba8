using Loom.Bench.Bank;
using Loom.Bench.Cluster;
using Loom.Bench.Jobs;
using Loom.Bench.Wan;
using static System.FormattableString;

namespace Loom.Bench.EfCore;

/// <summary>A primary with two standbys, and a process that calls the primary through EF Core and Npgsql.</summary>
/// <param name="options">The options of the run.</param>
/// <param name="wan">If set, the caller is as far from the primary as Loom's follower is from its leader.</param>
internal sealed class PostgresShop(ShopOptions options, Links? wan = null) : ShopSystem
{
    private readonly PostgresServers servers = new(Path.Combine(options.Root, "postgres"))
    {
        Settings = PostgresSystem.Settings,
    };

    private readonly PeerRelays? relays = wan is null ? null : new(wan);
    private ChildProcess? caller;

    public override string Title => field ??= servers.Name;

    /// <summary>The connection string of the primary, without a delay.</summary>
    public string Connection => ConnectionTo(servers.PrimaryPort);

    protected override ChildProcess Caller => caller!;

    protected override IEnumerable<ChildProcess> Processes => [.. servers.Nodes, Caller];

    /// <summary>Starts the servers, and generates the rows.</summary>
    public async Task StartAsync(CancellationToken token)
    {
        await servers.StartAsync(token);
        relays?.Forward(Links.Leader, servers.PrimaryPort, LoomShop.Follower);
        string connection = ConnectionTo(relays?.Ports[Links.Leader] ?? servers.PrimaryPort);
        caller = ChildProcess.OfRole([ShopNode.Role, "postgres", Invariant($"{options.Rows}"), connection]);
        await NodeCommands.AwaitStartAsync(Title, caller, token);
        await AskAsync<bool>("fill", token);
    }

    public override ValueTask DisposeAsync()
    {
        caller?.Dispose();
        relays?.Dispose();
        return servers.DisposeAsync();
    }

    /// <summary>The parent process limits each wait.</summary>
    private string ConnectionTo(int port) =>
        Invariant(
            $"Host=127.0.0.1;Port={port};Username=postgres;Database=postgres;Command Timeout=0;SSL Mode=Disable;GSS Encryption Mode=Disable;{options.Npgsql}"
        );
}
