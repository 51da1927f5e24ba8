using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace Loom.Packages.Tests.Support;

/// <summary>Web servers in this process, each with a voter of one cluster: real disks, and real ports.</summary>
internal sealed class Fleet : IAsyncDisposable
{
    private readonly string directory = Directory.CreateTempSubdirectory("loom-fleet-").FullName;
    private readonly List<WebApplication> servers = [];

    public WebApplication this[int index] => servers[index];

    /// <param name="count">How many servers.</param>
    /// <param name="configure">Adds the services of the server with an index.</param>
    /// <param name="map">Adds the endpoints of each server.</param>
    public static async Task<Fleet> StartAsync(
        int count,
        Action<LoomBuilder, int> configure,
        Action<WebApplication>? map = null
    )
    {
        Fleet fleet = new();
        InitialMember[] members = [.. Enumerable.Range(0, count).Select(i => MemberOf(i, MemberRole.Voter))];
        for (int i = 0; i < count; i++)
        {
            string name = members[i].Name;
            WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
            builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
            builder.Services.AddRouting();
            configure(builder.Services.AddLoom(options => Configure(options, name, members, fleet.directory)), i);
            WebApplication server = builder.Build();
            map?.Invoke(server);
            fleet.servers.Add(server);
            await server.StartAsync();
        }

        for (int i = 0; i < count; i++)
        {
            await ReadyAsync(fleet.Get<ILoomStore>(i));
        }

        return fleet;
    }

    public static InitialMember MemberOf(int index, MemberRole role) =>
        new($"m{index}", $"dc{index % 3}", role, [$"http://127.0.0.1:{FreePorts.Take()}"]);

    public static void Configure(LoomOptions options, string name, InitialMember[] members, string directory)
    {
        options.Name = name;
        options.InitialCluster = members.Length > 1 ? members : [];
        options.DataDirectory = Path.Combine(directory, name);
        options.RequestTimeout = TimeSpan.FromSeconds(60);

        // A busy machine must not cost a cluster its leader.
        options.ElectionTimeout = TimeSpan.FromSeconds(members.Length > 1 ? 5 : 1);
    }

    public static Task ReadyAsync(ILoomStore store) =>
        Wait.UntilAsync(async () =>
        {
            try
            {
                await store.ReadBarrierAsync();
                return true;
            }
            catch (LoomException)
            {
                return false;
            }
        });

    public T Get<T>(int index = 0)
        where T : notnull => servers[index].Services.GetRequiredService<T>();

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(
            servers.Select(async server =>
            {
                await server.StopAsync();
                await server.DisposeAsync();
            })
        );
        Directory.Delete(directory, recursive: true);
    }
}
