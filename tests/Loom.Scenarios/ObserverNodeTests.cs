using System.Net;
using Loom.Scenarios.Processes;
using Loom.Store.Inspection;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>Goal: <c>loom serve --observer</c> serves etcdctl as a member does, outlives its source, and leaves nothing.</summary>
[Category(Tier.Slow)]
public sealed class ObserverNodeTests
{
    private readonly string url = $"http://127.0.0.1:{FreePorts.Take()}";

    [Test]
    public async Task An_observer_serves_etcdctl_outlives_its_source_and_leaves_nothing()
    {
        // A busy machine must not cause an election, or a lost source, under a command that is not repeated.
        string[] timing = ["--election-timeout", "4s"];
        using ProcessCluster cluster = Clusters.NewThree(null, timing);
        string home = Directory.CreateDirectory(Path.Combine(cluster.Root, "observer")).FullName;
        using WatchedProcess observer = NodeProgram.Serve(
            home,
            ["--exit-with-stdin", "--observer", "--datacenter", "west", "--listen-client-urls", url, .. timing],
            new Dictionary<string, string>
            {
                ["LOOM_SEEDS"] = cluster["east"].PeerUrl,
                ["LOOM_INITIAL_CLUSTER_TOKEN"] = ProcessCluster.Token,
                ["LOOM_OBSERVER_USER"] = "root",
                ["LOOM_OBSERVER_PASSWORD"] = "pw",
                ["TMPDIR"] = home,
            }
        );
        await Wait.UntilAsync(() => GetAsync("/livez"), response => response.Status == HttpStatusCode.OK);
        Assert.That((await GetAsync("/readyz")).Status, Is.EqualTo(HttpStatusCode.ServiceUnavailable));
        Assert.That((await GetAsync("/readyz?verbose")).Text, Does.Contain("no member feeds this observer"));
        Assert.That(Cli("status"), Does.Contain("the endpoint is an observer (no member feeds "));

        await cluster.ServeAsync();
        await observer.WaitUntilSaysAsync("ready: an observer (fed by ");
        await Wait.UntilAsync(() => GetAsync("/readyz"), response => response.Status == HttpStatusCode.OK);
        await cluster.UntilAsync(async () => await cluster.StatusAsync(cluster["west"]) is { Observers: 1 });
        await ServesEtcdctlAsync(cluster);
        await IsCountedAsync(cluster);
        await NamesAMemberAsync(cluster);
        await ChecksUsersAsync();

        cluster["west"].Kill();
        await Wait.UntilAsync(() => Try("--user=root:pw", "put", "colour", "blue") == "OK\n");

        Assert.That(Directory.GetDirectories(home), Has.Length.EqualTo(1));
        Assert.That(await observer.TerminateAsync(), Is.Zero, observer.Tail());
        Assert.That(observer.Error, Does.Contain("loom: stopped"));
        Assert.That(Directory.GetFileSystemEntries(home), Is.Empty);
    }

    private async Task ServesEtcdctlAsync(ProcessCluster cluster)
    {
        using WatchedProcess watch = new();
        watch.Start(
            NodeProgram.StartInfo([Interop.Require("etcdctl"), "--endpoints", url, "watch", "--rev=1", "colour"])
        );
        string lease = Ctl("lease", "grant", "600").Split(' ')[1];
        Assert.That(Ctl("put", "colour", "red", "--lease", lease), Is.EqualTo("OK\n"));
        Assert.That(Ctl("get", "colour"), Is.EqualTo("colour\nred\n"));
        Assert.That(
            Interop.Run("etcdctl", ["--endpoints", cluster["south"].ClientUrl, "get", "colour"]),
            Is.EqualTo("colour\nred\n")
        );
        Assert.That(Ctl("lease", "keep-alive", "--once", lease), Does.Contain("TTL(600)"));
        Assert.That(Ctl("lease", "timetolive", "--keys", lease), Does.Contain("[colour]"));
        Ctl("lease", "revoke", lease);
        await Wait.UntilAsync(() => watch.Lines.Contains("DELETE"), () => watch.Tail());
        Assert.That(watch.Lines.Take(4), Is.EqualTo(["PUT", "colour", "red", "DELETE"]));

        Assert.That(Ctl("lock", "door", "echo", "inside"), Is.EqualTo("inside\n"));
        Assert.That(Ctl("member", "list").Split('\n', StringSplitOptions.RemoveEmptyEntries), Has.Length.EqualTo(3));
        Assert.That(Ctl("endpoint", "health"), Does.Contain("is healthy"));
        Assert.That(Ctl("endpoint", "status").Split(", "), Has.ItemAt(4).EqualTo("false"), "it does not lead");
    }

    /// <summary>The commands reach the members through the observer's list.</summary>
    private async Task IsCountedAsync(ProcessCluster cluster)
    {
        await SaysAsync(() => Cli("status"), "Observers: 1 (west feeds 1).");
        await SaysAsync(() => Cli("doctor"), "3 of 3 members examined, 1 observer fed;");
        await Wait.UntilAsync(
            () => GetAsync("/metrics", cluster["west"].ClientUrl),
            response => response.Text.Contains("\nloom_raft_observers 1\n", StringComparison.Ordinal)
        );
        Assert.That((await GetAsync("/metrics")).Text, Does.Contain("\nloom_raft_applied_index "));
    }

    private async Task NamesAMemberAsync(ProcessCluster cluster)
    {
        MemberReport south = (await cluster.StatusAsync(cluster["south"]))!;
        string call = $"Call the member west at {cluster["west"].ClientUrl}";
        await SaysAsync(() => Try("member", "remove", $"{south.MemberId:x}"), call);
        await SaysAsync(() => Cli("config", "set", "read-leases", "on", "--dry-run"), call);
        await SaysAsync(() => Cli("events"), call);
        await SaysAsync(() => Cli("audit"), call);
    }

    private async Task ChecksUsersAsync()
    {
        Ctl("user", "add", "root:pw");
        Ctl("user", "grant-role", "root", "root");
        Ctl("auth", "enable");
        await SaysAsync(() => Try("get", "colour"), "user name is empty");
        Assert.That(Ctl("--user=root:pw", "put", "colour", "green"), Is.EqualTo("OK\n"));
    }

    private static Task<string> SaysAsync(Func<string> command, string text) =>
        Wait.UntilAsync(() => Task.FromResult(command()), said => said.Contains(text, StringComparison.Ordinal));

    private string Ctl(params string[] words) => Interop.Run("etcdctl", ["--endpoints", url, .. words]);

    private string Try(params string[] words) => Interop.Run("etcdctl", ["--endpoints", url, .. words], mayFail: true);

    private string Cli(params string[] words) =>
        Interop.Run(
            "env",
            NodeProgram.Command(NodeProgram.Today, [.. words, "--endpoints", url, "--timeout", "15s"]),
            mayFail: true
        );

    private async Task<(HttpStatusCode? Status, string Text)> GetAsync(string path, string? server = null)
    {
        using HttpClient http = new();
        try
        {
            using HttpResponseMessage response = await http.GetAsync((server ?? url) + path);
            return (response.StatusCode, await response.Content.ReadAsStringAsync());
        }
        catch (HttpRequestException exception)
        {
            return (null, exception.Message);
        }
    }
}
