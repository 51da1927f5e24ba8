using Loom.TestSupport;

namespace Loom.Scenarios.Processes;

/// <summary>The clusters of the scenarios. Each serves when it is returned. The options apply to every member.</summary>
internal static class Clusters
{
    /// <summary>Also the names of the members, where each datacenter has one.</summary>
    public static readonly string[] Datacenters = ["east", "west", "south"];

    /// <summary>A voter and a standby in each datacenter.</summary>
    public static Task<ProcessCluster> SixAsync(params string[] options) =>
        New([.. Datacenters.SelectMany(name => new[] { $"{name}1@{name}", $"{name}2@{name}/standby" })], null, options)
            .ServeAsync();

    /// <summary>A voter in each datacenter.</summary>
    public static Task<ProcessCluster> ThreeAsync(string? root = null) => NewThree(root).ServeAsync();

    /// <summary>The same three, not started yet.</summary>
    public static ProcessCluster NewThree(string? root, params string[] options) =>
        New([.. Datacenters.Select(name => $"{name}@{name}")], root, options);

    public static Task<ProcessCluster> OneAsync(string[] options, string? root = null) =>
        New(["east@east"], root, options).ServeAsync();

    /// <summary>Starts all members, and waits until they serve.</summary>
    public static async Task<ProcessCluster> ServeAsync(this ProcessCluster cluster)
    {
        try
        {
            cluster.Members.ToList().ForEach(member => cluster.Start(member));
            await cluster.WaitUntilServingAsync();
            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }

    private static ProcessCluster New(string[] members, string? root, string[] options)
    {
        ProcessCluster cluster = new(members, root) { HasAllFlags = true };
        cluster.Members.ToList().ForEach(member => member.Options = options);
        return cluster;
    }
}
