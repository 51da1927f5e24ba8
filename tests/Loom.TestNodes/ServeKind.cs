using System.Collections.Concurrent;
using Loom.TestSupport;

namespace Loom.TestNodes;

/// <summary>Each member is a whole node, as <c>loom serve</c> runs it. It is ready when it has printed that it is.</summary>
/// <param name="clientTls">Whether the client URLs begin with https. The test supplies the certificates.</param>
internal sealed class ServeKind(bool clientTls = false) : MemberKind<ServeRun>
{
    /// <summary>The members of <see cref="NewThree"/>. Each name is a datacenter and a digit.</summary>
    public static readonly string[] ThreeNames = ["east1", "west1", "south1"];

    private readonly ConcurrentDictionary<string, ServeRun> latestRuns = new(StringComparer.Ordinal);

    /// <summary>The standard error of the latest run of each member, also if it has stopped.</summary>
    public string Errors => string.Join('\n', latestRuns.Select(run => $"== {run.Key}\n{run.Value.Error}"));

    /// <summary>Creates a cluster of the voters east1, west1 and south1, in which no member runs yet.</summary>
    public static InProcessCluster<ServeRun> NewThree(bool clientTls = false, bool peerTls = false) =>
        new(new ClusterLayout(ThreeNames.Select(name => $"{name}@{name[..^1]}"), peerTls), new ServeKind(clientTls));

    public string ClientUrlOf(ClusterLayout layout, string name) =>
        $"{(clientTls ? "https" : "http")}://{layout.EndpointOf(name)}";

    /// <summary>Starts a member with the flags that follow from the layout, and with more flags for this start only.</summary>
    public ServeRun Start(ClusterLayout layout, string name, string[] flags)
    {
        ServeRun run = new([
            "--name",
            name,
            "--initial-cluster",
            layout.InitialCluster,
            "--data-dir",
            layout.DirectoryOf(name),
            "--listen-client-urls",
            ClientUrlOf(layout, name),
            .. flags,
        ]);
        latestRuns[name] = run;
        return run;
    }

    public override Task<ServeRun> StartAsync(ClusterLayout layout, string name) =>
        Task.FromResult(Start(layout, name, []));

    public override Task WaitUntilReadyAsync(ServeRun member) =>
        Wait.UntilAsync(() => member.Error.Contains("ready:", StringComparison.Ordinal), () => Errors);

    public override ValueTask StopAsync(ServeRun member) => member.DisposeAsync();
}
