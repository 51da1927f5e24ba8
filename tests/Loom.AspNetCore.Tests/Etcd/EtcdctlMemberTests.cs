using System.Text.RegularExpressions;
using Loom.TestSupport;

namespace Loom.AspNetCore.Tests.Etcd;

/// <summary>
/// A cluster of one grows and shrinks as etcd's does: <c>etcdctl member add</c> prints the variables with which the new
/// member is started.
/// </summary>
[TestFixture]
internal sealed partial class EtcdctlMemberTests
{
    private const string Directories = "loom-members-";

    private readonly string root = Directory.CreateTempSubdirectory(Directories).FullName;
    private readonly int[] ports = FreePorts.Take(6);
    private readonly List<WatchedProcess> nodes = [];

    [TearDown]
    public void Stop()
    {
        nodes.ForEach(node => node.Dispose());
        Directory.Delete(root, recursive: true);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Members_are_added_promoted_updated_and_removed()
    {
        Interop.Require("etcdctl");
        WatchedProcess first = Start(
            0,
            new() { ["ETCD_NAME"] = "n0", ["ETCD_INITIAL_ADVERTISE_PEER_URLS"] = PeerUrl(0) }
        );
        await first.WaitUntilReadyAsync();
        Ctl("put", "k", "v");

        string added = Ctl("member", "add", "n1", $"--peer-urls={PeerUrl(1)}");
        Assert.That(added, Does.Contain(" added to cluster ").And.Contain("ETCD_INITIAL_CLUSTER_STATE=\"existing\""));
        Assert.That(Ctl("member", "list"), Does.Contain("unstarted"));
        WatchedProcess second = Start(1, VariablesOf(added));
        await second.WaitUntilReadyAsync();
        await UntilAsync(@"started, n1, .*, false$");
        Assert.That(Interop.Run("etcdctl", ["--endpoints", Endpoint(1), "get", "k"]), Is.EqualTo("k\nv\n"));

        string learner = Ctl("member", "add", "n2", $"--peer-urls={PeerUrl(2)}", "--learner");
        WatchedProcess third = Start(2, VariablesOf(learner));
        await third.WaitUntilReadyAsync();
        await UntilAsync(@"started, n2, .*, true$");
        string id = IdOf("n2");
        await UntilAsync(@"started, n2, .*, false$", () => Ctl(true, "member", "promote", id));
        Assert.That(Ctl(true, "member", "promote", id), Does.Contain("can only promote a learner member"));

        Assert.That(Ctl("member", "remove", IdOf("n1")), Does.Contain(" removed from cluster "));
        Assert.That(await second.WaitForExitAsync(), Is.Not.Zero);
        Assert.That(second.Error, Does.Match("not a member.* any more").And.Not.Contain("damaged"));
        Assert.That(second.Error, Does.Not.Contain("Corruption").And.Not.Contain("crit:"), "a removal is no fault");
        Assert.That(Ctl(true, "member", "remove", "99"), Does.Contain("etcdserver: member not found"));
        Assert.That(Ctl("put", "k", "w"), Is.EqualTo("OK\n"));
    }

    [GeneratedRegex("^(ETCD_[A-Z_]+)=\"(.*)\"$", RegexOptions.Multiline)]
    private static partial Regex Variable { get; }

    private static Dictionary<string, string> VariablesOf(string added) =>
        Variable.Matches(added).ToDictionary(m => m.Groups[1].Value, m => m.Groups[2].Value);

    private WatchedProcess Start(int number, Dictionary<string, string> variables)
    {
        WatchedProcess node = NodeProgram.Serve(
            root,
            ["--data-dir", $"{root}/d{number}", "--listen-client-urls", "http://" + Endpoint(number)],
            variables
        );
        nodes.Add(node);
        return node;
    }

    private string Endpoint(int number) => $"127.0.0.1:{ports[number]}";

    private string PeerUrl(int number) => $"http://127.0.0.1:{ports[number + 3]}";

    private string Ctl(params string[] arguments) => Ctl(false, arguments);

    private string Ctl(bool mayFail, params string[] arguments) =>
        Interop.Run("etcdctl", ["--endpoints", Endpoint(0), .. arguments], mayFail: mayFail);

    private string IdOf(string name) =>
        Ctl("member", "list")
            .Split('\n')
            .Single(line => line.Contains($" {name}, ", StringComparison.Ordinal))
            .Split(',')[0];

    private Task UntilAsync(string line, Func<string>? attempt = null) =>
        Wait.UntilAsync(
            () =>
            {
                _ = attempt?.Invoke();
                return Regex.IsMatch(Ctl("member", "list"), line, RegexOptions.Multiline);
            },
            () =>
                $"no line like '{line}' in: {Ctl("member", "list")}\n{string.Join("\n\n", nodes.Select(node => node.Error))}"
        );
}
