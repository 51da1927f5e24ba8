using System.Globalization;
using Loom.Bench.Cluster;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Loom.Bench.Bank;

/// <summary>An application's process, which answers <see cref="NodeCommands"/>.</summary>
/// <param name="store">The embedded member or the client.</param>
internal sealed class BankNode(ILoomStore store)
{
    public const string Role = "bank-node";

    private LoomBank? bank;

    private LoomBank Bank => bank ?? throw new InvalidOperationException("No bank is open.");

    /// <summary>
    /// The arguments are <c>member</c> or <c>server URL</c> and then those of <see cref="LibraryNode"/>, or
    /// <c>client URL</c>.
    /// </summary>
    public static Task<int> RunAsync(string[] args) =>
        args switch
        {
            ["member", .. var rest] => RunMemberAsync(rest),
            ["server", var url, .. var rest] => RunServerAsync(url, rest),
            ["client", var url] => RunClientAsync(url),
            _ => throw new ArgumentException($"The arguments '{string.Join(' ', args)}' are unknown.", nameof(args)),
        };

    private static async Task<int> RunMemberAsync(string[] args)
    {
        await using ILoomReplica store = await LibraryNode.OpenAsync(args, LoomSettings.Apply);
        return await new BankNode(store).ServeAsync();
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
        return await new BankNode(store).ServeAsync();
    }

    private static async Task<int> RunClientAsync(string url)
    {
        await using LoomClient client = new(new LoomClientOptions { Endpoints = [url], FollowMembers = false });
        return await new BankNode(client).ServeAsync();
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private Task<int> ServeAsync() => NodeCommands.ServeAsync(store as ILoomReplica, DoAsync);

    private async Task<object> DoAsync(string line)
    {
        switch (line.Split(' '))
        {
            case ["open", var records]:
                bank = new LoomBank(store, Number(records));
                return true;
            case ["load"]:
                return await Bank.LoadAsync();
            case ["run", var workload, var milliseconds]:
                return await Bank.RunAsync(Workload.Named(workload), TimeSpan.FromMilliseconds(Number(milliseconds)));
            case ["sum"]:
                return await Bank.SumAsync();
            default:
                throw new InvalidOperationException($"The command '{line}' is unknown.");
        }
    }
}
