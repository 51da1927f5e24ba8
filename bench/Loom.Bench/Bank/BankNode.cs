using System.Globalization;
using Loom.Bench.Cluster;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace Loom.Bench.Bank;

/// <summary>
/// The application's process. Each system has its own, so that its CPU and its allocations are counted alone. It answers
/// <see cref="NodeCommands"/>.
/// </summary>
/// <param name="openBank">Returns the bank in the map or table of a name.</param>
/// <param name="member">The embedded member, or null if the process is a client.</param>
internal sealed class BankNode(Func<string, IBank> openBank, ILoomReplica? member = null)
{
    public const string Role = "bank-node";

    private BankCallers? callers;

    private BankCallers Callers => callers ?? throw new InvalidOperationException("No bank is open.");

    /// <summary>
    /// The arguments are <c>member</c> or <c>server URL</c> and then those of <see cref="LibraryNode"/>, or
    /// <c>client URL</c>, or <c>postgres PORT LOGIC</c>.
    /// </summary>
    public static Task<int> RunAsync(string[] args) =>
        args switch
        {
            ["member", .. var rest] => RunMemberAsync(rest),
            ["server", var url, .. var rest] => RunServerAsync(url, rest),
            ["client", var url] => RunClientAsync(url),
            ["postgres", var port, var logic] => RunPostgresAsync(port, Enum.Parse<TransferLogic>(logic)),
            _ => throw new ArgumentException($"The arguments '{string.Join(' ', args)}' are unknown.", nameof(args)),
        };

    private static async Task<int> RunMemberAsync(string[] args)
    {
        await using ILoomReplica store = await LibraryNode.OpenAsync(args, LoomSettings.Apply);
        return await new BankNode(name => new LoomBank(store, name), store).ServeAsync();
    }

    /// <summary>Runs an embedded member that also serves clients.</summary>
    private static async Task<int> RunServerAsync(string url, string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder([
            $"Kestrel:Endpoints:Loom:Url={url}",
            "hostBuilder:reloadConfigOnChange=false",
        ]);
        builder.Logging.ClearProviders();
        builder
            .Services.AddLoom(options =>
            {
                LibraryNode.Configure(options, args);
                LoomSettings.Apply(options);
                options.SingleMember = options is { InitialCluster.Count: 0, Seeds.Count: 0 };
            })
            .AddClientEndpoint();
        await using WebApplication app = builder.Build();
        app.MapLoom();
        await app.StartAsync();
        ILoomReplica store = app.Services.GetRequiredService<ILoomReplica>();
        return await new BankNode(name => new LoomBank(store, name), store).ServeAsync();
    }

    private static async Task<int> RunClientAsync(string url)
    {
        await using LoomClient client = new(new LoomClientOptions { Endpoints = [url], FollowMembers = false });
        return await new BankNode(name => new LoomBank(client, name)).ServeAsync();
    }

    private static async Task<int> RunPostgresAsync(string port, TransferLogic logic)
    {
        // Loading a large bank takes longer than the default timeout. The parent process limits the wait.
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(
            $"Host=127.0.0.1;Port={port};Username=postgres;Command Timeout=0;SSL Mode=Disable;GSS Encryption Mode=Disable"
        );
        return await new BankNode(name => new PostgresBank(source, name, logic)).ServeAsync();
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private async Task<int> ServeAsync()
    {
        await NodeCommands.ServeAsync(member, DoAsync);
        await CloseBankAsync();
        return 0;
    }

    private async Task<object> DoAsync(string line)
    {
        switch (line.Split(' '))
        {
            case ["open", var name, var records]:
                await CloseBankAsync();
                callers = new BankCallers(openBank(name), Number(records));
                return true;
            case ["prepare", var count]:
                await Callers.Bank.PrepareAsync(Number(count));
                return true;
            case ["run", var workload, var milliseconds]:
                return await Callers.RunAsync(
                    Workload.Named(workload),
                    TimeSpan.FromMilliseconds(Number(milliseconds))
                );
            case ["sum"]:
                return await Callers.Bank.SumAsync();
            default:
                throw new InvalidOperationException($"The command '{line}' is unknown.");
        }
    }

    private ValueTask CloseBankAsync() => callers?.Bank.DisposeAsync() ?? ValueTask.CompletedTask;
}
