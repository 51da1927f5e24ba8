using System.Collections.Concurrent;
using System.Diagnostics;
using Loom.Scenarios.Processes;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Scenarios.Drills;

/// <summary>What a drill strikes: three members with continuous backups, an observer, and clients.</summary>
internal sealed class Site : IAsyncDisposable
{
    private readonly ConcurrentQueue<string> journal = [];
    private readonly Stopwatch age = Stopwatch.StartNew();

    /// <param name="isSick">The members run below disks and behind links that can be made sick.</param>
    public Site(bool isSick)
    {
        string[] flags = ["--snapshot-count", "2000", "--backup-dir", Backups];
        Cluster.Members.ToList().ForEach(member => member.Options = flags);
        if (isSick)
        {
            Relays = new PeerRelays(Cluster);
            Cluster
                .Members.ToList()
                .ForEach(member => member.Disk = new(Path.Combine(Cluster.Root, member.Name + ".rules")));
        }

        Observer = new(ServeObserver);
        Clients = new([.. Cluster.Members.Select(member => member.ClientUrl)], ObserverUrl);
    }

    public ProcessCluster Cluster { get; } = Clusters.NewThree(null);

    public SupervisedObserver Observer { get; }

    public string ObserverUrl { get; } = $"http://127.0.0.1:{FreePorts.Take()}";

    public AuditedClients Clients { get; }

    public PeerRelays? Relays { get; }

    /// <summary>The command with which a mistake is undone. No doctor can see a mistake, so a person must tell the operator.</summary>
    public string[]? Undo { get; set; }

    public string Backups => Path.Combine(Cluster.Root, "backups");

    /// <summary>What happened, and what the operator read and did.</summary>
    public string Journal => string.Join('\n', journal);

    public async Task StartAsync()
    {
        Observer.Restart();
        await Cluster.StartAsync();
        await Observer.WaitUntilReadyAsync();
    }

    /// <summary>Waits until the members feed the observer, or have refused it because it is ahead of them.</summary>
    public Task UntilObserverHasDialedAsync()
    {
        int key = Clients.NextKey;
        return Wait.UntilAsync(
            async () => Clients.HasObserverWritten(key) || await IsObserverAheadAsync(),
            hasDialed => hasDialed
        );
    }

    public async Task<bool> IsObserverAheadAsync()
    {
        CommandRun read = await CommandRun.OfAsync("get", "any", "--endpoints", ObserverUrl);
        return read.Error.Contains("may have their only copy", StringComparison.Ordinal);
    }

    private WatchedProcess ServeObserver()
    {
        string seeds = string.Join(',', Cluster.Members.Select(member => member.PeerUrl));
        string home = Directory.CreateDirectory(Path.Combine(Cluster.Root, "observer")).FullName;
        return NodeProgram.Serve(
            home,
            [
                "--exit-with-stdin",
                "--observer",
                "--seeds",
                seeds,
                "--initial-cluster-token",
                ProcessCluster.Token,
                "--listen-client-urls",
                ObserverUrl,
            ],
            new Dictionary<string, string> { ["TMPDIR"] = home }
        );
    }

    public void Note(string what) => journal.Enqueue($"{age.Elapsed.TotalSeconds, 6:F1} s  {what}");

    /// <summary>Runs a command of <c>loom</c>, and notes it.</summary>
    public async Task<CommandRun> RunAsync(params string[] words)
    {
        CommandRun run = await CommandRun.OfAsync(words);
        Note($"$ loom {string.Join(' ', words)}: exit {run.Code}\n{run.Error}".TrimEnd());
        return run;
    }

    public async ValueTask DisposeAsync()
    {
        await Clients.DisposeAsync();
        Observer.Dispose();
        Cluster.Dispose();
        Relays?.Dispose();
    }
}
