using System.Globalization;
using System.Text.Json;
using Loom.Bench.Cluster;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Loom.Bench.Wide;

/// <summary>
/// The application's process, which answers the commands of a <see cref="Deployment"/>. Each store has its own, so that
/// no store pays for the garbage of another.
/// </summary>
internal sealed class WideNode(Connections connections)
{
    public const string Role = "wide-node";

    private Suite? suite;
    private Dictionary<string, Case> cases = [];
    private TurnLoop? lastTurn;

    /// <summary>
    /// The first argument is the <see cref="Addresses"/> as JSON. An embedded member also gets the number of members,
    /// whether they have read leases, and the arguments of <see cref="LibraryNode"/>.
    /// </summary>
    public static async Task<int> RunAsync(string[] args)
    {
        Addresses addresses = JsonSerializer.Deserialize<Addresses>(args[0])!;
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        AddStore(builder.Services, addresses, member: args[1..]);
        using IHost host = builder.Build();
        await host.StartAsync();
        WideNode node = new(new Connections(addresses, host.Services));
        return await NodeCommands.ServeAsync(host.Services.GetService<ILoomReplica>(), node.DoAsync);
    }

    private static void AddStore(IServiceCollection services, Addresses addresses, string[] member)
    {
        if (member is [string members, string hasReadLeases, .. string[] place])
        {
            services
                .AddLoom(options =>
                {
                    LibraryNode.Configure(options, place);
                    LoomSettings.Apply(options);
                    options.InitialCluster = [.. options.InitialCluster.Take(Number(members))];
                    options.ReadLeases = bool.Parse(hasReadLeases);
                })
                .AddDistributedCache();
        }
        else if (addresses.Loom is { } url)
        {
            services
                .AddLoomClient(options =>
                {
                    options.Endpoints = [url];
                    options.FollowMembers = false;
                })
                .AddDistributedCache();
        }
        else if (addresses.Redis is { } endpoint)
        {
            services.AddStackExchangeRedisCache(options => options.Configuration = endpoint);
        }
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static TurnOrder Order(string json) => JsonSerializer.Deserialize<TurnOrder>(json)!;

    private async Task<object> DoAsync(string line)
    {
        switch (line.Split(' '))
        {
            case ["open", string shape, string records]:
                await (suite?.CloseAsync() ?? ValueTask.CompletedTask);
                suite = Shape.Named(shape).Open(connections, Number(records));
                cases = suite.Cases.ToDictionary(one => one.Name);
                return true;
            case ["load", string side]:
                await suite!.LoadAsync(Enum.Parse<Side>(side));
                return true;
            case ["before", string json]:
                await cases[Order(json).Case].Before!(Order(json).First);
                return true;
            case ["run", string json]:
                lastTurn = new TurnLoop(cases[Order(json).Case], Order(json));
                return await lastTurn.RunAsync();
            case ["answers"]:
                return lastTurn!.Answers;
            case ["after", string json]:
                return await ReadAllAsync(cases[Order(json).Case].After!(Order(json).First));
            case ["state", string side]:
                return await ReadAllAsync(suite!.ReadStateAsync(Enum.Parse<Side>(side)));
            default:
                throw new InvalidOperationException($"The command '{line}' is unknown.");
        }

        static async Task<Answer> ReadAllAsync(Task<object?> rows) =>
            await Answer.OfAsync(await rows, isOrdered: false, isThorough: true);
    }
}
