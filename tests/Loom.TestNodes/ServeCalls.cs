using Loom.TestSupport;

namespace Loom.TestNodes;

/// <summary>The flags, addresses and output of a cluster whose members are of <see cref="ServeKind"/>.</summary>
internal static class ServeCalls
{
    /// <summary>Starts a member with more flags for this start only. It does not wait until the member is ready.</summary>
    public static void Start(this InProcessCluster<ServeRun> cluster, int position, params string[] flags)
    {
        string name = cluster.Names[position];
        cluster.Add(name, KindOf(cluster).Start(cluster.Layout, name, flags));
    }

    /// <summary>Starts all members with more flags for this start only, and waits until they are ready.</summary>
    public static Task StartAllWithAsync(this InProcessCluster<ServeRun> cluster, params string[] flags)
    {
        for (int i = 0; i < cluster.Count; i++)
        {
            cluster.Start(i, flags);
        }

        return cluster.WaitUntilReadyAsync();
    }

    /// <summary>Returns the host and port at which a member serves clients.</summary>
    public static string Endpoint(this InProcessCluster<ServeRun> cluster, int position) =>
        cluster.Layout.EndpointOf(cluster.Names[position]);

    public static string ClientUrl(this InProcessCluster<ServeRun> cluster, int position) =>
        KindOf(cluster).ClientUrlOf(cluster.Layout, cluster.Names[position]);

    public static string PeerUrl(this InProcessCluster<ServeRun> cluster, int position) =>
        cluster.Layout.PeerUrlOf(cluster.Names[position]);

    /// <inheritdoc cref="ServeKind.Errors"/>
    public static string Errors(this InProcessCluster<ServeRun> cluster) => KindOf(cluster).Errors;

    private static ServeKind KindOf(InProcessCluster<ServeRun> cluster) => (ServeKind)cluster.Kind;
}
