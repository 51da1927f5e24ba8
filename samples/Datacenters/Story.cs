using System.Diagnostics;
using static LoomSamples.Launcher;

namespace LoomSamples;

/// <summary>Kills a datacenter in the middle of its jobs, and checks that the others finish them.</summary>
internal static class Story
{
    /// <summary>Three datacenters run four jobs each, so every datacenter gets some.</summary>
    private const int Nodes = 12;

    private static readonly string[] Steps = ["create", "bootstrap", "install", "start"];

    public static async Task TellAsync(Fleet fleet)
    {
        (Server east, Server west) = (fleet.Servers[0], fleet.Servers[1]);
        await using Cloud cloud = new();
        await cloud.StartAsync();
        fleet.Settings["Cloud:Url"] = cloud.Url;

        // Each server then reads what any datacenter has written, without a call to the leader.
        fleet.Settings["Loom:ReadLeases"] = "true";
        await fleet.StartAsync();

        await fleet.PutAsync($"{east.Url}/clusters/hadoop", new ClusterRequest(6));
        await fleet.PutAsync($"{east.Url}/clusters/web", new ClusterRequest(4));
        await fleet.PutAsync($"{east.Url}/clusters/trial", new ClusterRequest(2, Lifetime: TimeSpan.FromSeconds(1)));
        Say($"A user asks east for three clusters with {Nodes} nodes. Each node takes: {string.Join(", ", Steps)}.");

        await fleet.UntilAsync("all nodes to reach their installation", () => cloud.Installing.Count == Nodes);
        Node[] orphans = [.. cloud.Installing.Where(node => node.Value == east.Name).Select(node => node.Key)];
        east.Kill();
        Stopwatch sinceKill = Stopwatch.StartNew();
        Say($"kill -9 east, while it installs {orphans.Length} nodes. Its claims end within 10 s.");
        cloud.FinishInstallations();

        await fleet.PutAsync($"{west.Url}/clusters/web", new ClusterRequest(4));
        Say("The user is not sure that east took the cluster web, and asks west for it again.");

        string clusters = $"{west.Url}/clusters";
        await fleet.GetAsync<Dictionary<string, Cluster>>(clusters, all =>
            all.Values.All(cluster => cluster.State is "ready" or "expired")
        );
        Say($"After {sinceKill.Elapsed.TotalSeconds:0.0} s, all clusters are ready. The nodes that east had begun:");
        NodeTask[] tasks = await fleet.GetAsync<NodeTask[]>($"{west.Url}/tasks");
        foreach (
            IGrouping<Node, NodeTask> node in tasks
                .Where(task => orphans.Contains(task.Node))
                .OrderBy(task => Array.IndexOf(Steps, task.Step))
                .GroupBy(task => task.Node)
        )
        {
            string steps = string.Join(", ", node.Select(task => $"{task.Step} in {task.Datacenter}"));
            Say($"  {node.Key.Cluster} {node.Key.Number}: {steps}");
        }

        Check(
            orphans.Length > 0
                && orphans.All(node => cloud.LaterCalls.Any(call => call.Node == node && call.Step == "install")),
            "The other datacenters took over every job of east."
        );
        Check(cloud.LaterCalls.All(call => call.Step is "install" or "start"), "No finished step was done again.");
        Check(tasks.Length == Nodes * Steps.Length, $"All {tasks.Length} tasks are recorded.");

        Dictionary<string, Cluster> end = await fleet.GetAsync<Dictionary<string, Cluster>>(clusters, all =>
            all["trial"].State == "expired"
        );
        Check(
            end.Values.Count(cluster => cluster.State == "expired") == 1,
            "The trial cluster has expired, although east is dead."
        );

        await fleet.PutAsync($"{clusters}/gpu", new ClusterRequest(3));
        Say("The user asks for the cluster gpu. The cloud cannot start one of its three nodes.");
        await fleet.GetAsync<Dictionary<string, Cluster>>(clusters, all => all["gpu"].State == "failed");
        Check(
            cloud.LaterCalls.Any(call => call.Step == "delete")
                && cloud.Machines.Count == Nodes
                && !cloud.Networks.ContainsKey("gpu"),
            "The cluster gpu has failed. Its machines and its network are deleted again."
        );
    }
}
