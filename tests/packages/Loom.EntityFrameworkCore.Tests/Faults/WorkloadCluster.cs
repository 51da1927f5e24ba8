using System.Text.Json;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.EntityFrameworkCore.Tests.Faults;

/// <summary>Three members in three datacenters and an observer, as real processes that all run the <see cref="Workload"/>.</summary>
internal sealed class WorkloadCluster : IDisposable
{
    private static readonly string[] Datacenters = ["east", "west", "south"];

    private readonly DirectoryInfo root = Directory.CreateTempSubdirectory("loom-efcore-");
    private readonly string[] peerUrls = [.. FreePorts.Take(3).Select(port => $"http://127.0.0.1:{port}")];
    private readonly List<WorkloadServer> servers = [];

    public IReadOnlyList<WorkloadServer> Servers => servers;

    /// <summary>It is in the datacenter of the first leader.</summary>
    public WorkloadServer Observer => servers[Datacenters.Length];

    /// <summary>Starts the members together, each with a Migrate before its host starts, and waits until all servers work.</summary>
    public async Task StartAsync()
    {
        string initial = string.Join(',', Datacenters.Zip(peerUrls, (name, url) => $"{name}@{name}={url}"));
        servers.AddRange(
            Datacenters.Select(name => Create(name, name, $"--Loom:Name={name}", $"--Loom:InitialCluster={initial}"))
        );
        await LaunchAsync(servers);
        string datacenter = (await LeaderAsync()).Datacenter;
        servers.Add(
            Create(
                "observer",
                datacenter,
                $"--Loom:Seeds={string.Join(',', peerUrls)}",
                $"--Loom:Datacenter={datacenter}"
            )
        );
        await LaunchAsync([Observer]);
        await Task.WhenAll(servers.Select(server => server.AskAsync("work")));
        await ProgressAsync();
    }

    /// <summary>Starts servers on the data that they have, and lets them work.</summary>
    public static async Task RestartAsync(List<WorkloadServer> killed)
    {
        await LaunchAsync(killed);
        await Task.WhenAll(killed.Select(server => server.AskAsync("work")));
    }

    /// <summary>Returns while all servers make calls as fast as they can.</summary>
    public Task RushAsync() => Task.WhenAll(servers.Select(server => server.RushAsync()));

    public async Task<WorkloadServer> LeaderAsync()
    {
        string[] answers = await Wait.UntilAsync(
            () => Task.WhenAll(servers.Take(Datacenters.Length).Select(member => member.AskAsync("leads"))),
            all => all.Count(bool.Parse) == 1
        );
        return servers[Array.FindIndex(answers, bool.Parse)];
    }

    /// <summary>Waits until each running server has done each kind of work again.</summary>
    public Task ProgressAsync(WorkloadServer? except = null) =>
        Task.WhenAll(servers.Where(one => one.ShouldRun && one != except).Select(one => one.ProgressAsync()));

    /// <summary>Ends the work, and checks each running replica against all calls.</summary>
    public async Task AuditAsync()
    {
        List<WorkloadServer> running = servers.FindAll(server => server.ShouldRun);
        await Task.WhenAll(running.Select(server => server.AskAsync("rest")));
        Call[] calls = [.. servers.SelectMany(server => server.Calls.Values)];
        await TestContext.Out.WriteLineAsync(Call.Summary(calls));
        foreach (string json in await Task.WhenAll(running.Select(server => server.AskAsync("contents"))))
        {
            Audit.Check(calls, JsonSerializer.Deserialize<Contents>(json)!);
        }

        servers.ForEach(server => server.AssertHealthy());
    }

    public void Dispose()
    {
        servers.ForEach(server => server.Dispose());
        root.Delete(recursive: true);
    }

    private static Task LaunchAsync(List<WorkloadServer> stopped)
    {
        stopped.ForEach(server => server.Launch());
        return Task.WhenAll(stopped.Select(server => server.WaitUntilReadyAsync()));
    }

    private WorkloadServer Create(string name, string datacenter, params string[] settings) =>
        new(name, datacenter, [$"--Loom:DataDirectory={Path.Combine(root.FullName, name)}", .. settings]);
}
