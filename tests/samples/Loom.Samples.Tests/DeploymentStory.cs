using System.Collections.Concurrent;
using System.Diagnostics;
using Loom;
using static LoomSamples.Launcher;

namespace LoomSamples;

/// <summary>The story of version 2 (DeploymentTests). Users order clusters during each restart, and during a kill.</summary>
internal static class Story
{
    private const int Phases = 10;

    private static readonly string[] Steps = ["create", "bootstrap", "install", "start"];

    /// <summary>What only version 2 serves.</summary>
    public static void Map(WebApplication app, Provisioning provisioning)
    {
        app.MapPut("/owners/{name}", async (string name) =>
            await provisioning.Clusters.UpdateAsync(name, old => old! with { Owner = name })
        );
        app.MapGet("/versions", async (ILoomStore store) =>
            (await store.RangeAsync(new RangeQuery(KeyRange.All), ReadConsistency.Linearizable))
                .KeyValues.Where(pair =>
                    pair.Key.Span.IndexOf("tasks/"u8) >= 0 && pair.Key.Span.IndexOf("node-"u8) >= 0
                )
                .Select(pair => pair.Version)
        );
    }

    public static async Task TellAsync(Fleet fleet)
    {
        int count = int.Parse(Environment.GetEnvironmentVariable("LOOM_PROVISIONINGS") ?? "150");
        (string first, string second) = (Environment.GetEnvironmentVariable("VERSION1")!, fleet.Servers[0].Program);
        await using Cloud cloud = new();
        await cloud.StartAsync();
        cloud.FinishInstallations();
        fleet.Settings["Cloud:Url"] = cloud.Url;
        fleet.Servers.ToList().ForEach(server => server.Program = first);
        await fleet.StartAsync();

        Stopwatch watch = Stopwatch.StartNew();
        ConcurrentDictionary<string, Cluster> wanted = [];
        for (int phase = 0; phase < Phases; phase++)
        {
            // Forth, back and forth. In the last phase a datacenter dies for good.
            Server server = fleet.Servers[phase % 3];
            Server[] others = [.. fleet.Servers.Where(one => one != server)];
            Server? newer = others.FirstOrDefault(one => one.Program == second);
            int before = cloud.LaterCalls.Count;
            Task ordering = Task.WhenAll(
                Enumerable.Range(0, count / Phases).Select(i => OrderAsync($"c{phase}-{i}", others[i % 2], newer))
            );
            await fleet.UntilAsync("the first call of this phase", () =>
                cloud.LaterCalls.Count > before || ordering.IsCompleted
            );
            if (phase == Phases - 1)
            {
                server.Kill();
            }
            else
            {
                await server.StopAsync();
                server.Program = phase / 3 == 1 ? first : second;
                await fleet.StartAsync(server);
            }

            await ordering;
        }

        await AuditAsync(fleet, cloud, wanted);
        Say($"All ended {watch.Elapsed.TotalSeconds:0.0} s after the first order.");

        // The lifetime lets version 1 update a record after version 2 has given it an owner.
        async Task OrderAsync(string name, Server at, Server? newer)
        {
            ClusterRequest request = new(1, TimeSpan.FromSeconds(2), Encrypted: at.Program == second);
            await fleet.PutAsync($"{at.Url}/clusters/{name}", request);
            await (newer is null ? Task.CompletedTask : fleet.PutAsync($"{newer.Url}/owners/{name}", name));
            wanted[name] = new(request, "expired", newer is null ? null : name);
        }
    }

    private static async Task AuditAsync(Fleet fleet, Cloud cloud, ConcurrentDictionary<string, Cluster> wanted)
    {
        string url = fleet.Servers[1].Url;
        Dictionary<string, Cluster> clusters = await fleet.GetAsync<Dictionary<string, Cluster>>(
            $"{url}/clusters",
            all => all.Count == wanted.Count && all.Values.All(cluster => cluster.State is "expired" or "failed")
        );
        Check(
            clusters.All(one => one.Value == wanted[one.Key]),
            $"All {clusters.Count} provisionings have ended, and no record has lost a field."
        );

        NodeTask[] calls = [.. cloud.LaterCalls];
        Check(
            calls.All(call => call.Encrypted == wanted[call.Node.Cluster].Request.Encrypted),
            $"All {calls.Count(call => call.Encrypted)} calls for encrypted clusters have asked for encryption."
        );

        NodeTask[] tasks = await fleet.GetAsync<NodeTask[]>($"{url}/tasks");
        long[] versions = await fleet.GetAsync<long[]>($"{url}/versions");
        Check(
            tasks.Count(task => Steps.Contains(task.Step)) == clusters.Count * Steps.Length
                && versions.Length == tasks.Length
                && versions.All(version => version == 1),
            $"Each of {tasks.Length} steps of nodes is recorded once. The cloud got {calls.Length - tasks.Length} calls again."
        );

        int hardened = tasks.Count(task => task.Step == "harden");
        Check(
            hardened > 0 && hardened < clusters.Count,
            $"Version 2 has built {hardened} nodes, and version 1 the others."
        );
    }
}
