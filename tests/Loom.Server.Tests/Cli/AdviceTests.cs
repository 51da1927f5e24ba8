using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>
/// Goal: an operator who does what a message says is rid of the trouble. Method: each test meets the trouble, takes the
/// command out of the message and runs it.
/// </summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class AdviceTests
{
    private TestNode node = null!;

    [SetUp]
    public async Task StartAsync()
    {
        Interop.Require("etcdctl");
        node = await TestNode.StartAsync(options: new Loom.LoomOptions { PasswordCost = 4 });
        await node.Store.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
    }

    [TearDown]
    public async Task StopAsync() => await node.DisposeAsync();

    [Test]
    public async Task Requests()
    {
        string empty = await RefusedAsync("LOOM1002", "get", "");
        Assert.That(await Advice.FollowAsync(empty, "loom get --prefix ''", node.Endpoint), Is.EqualTo("a\t1\n"));

        await node.Store.Maintenance.CompactAsync(await node.Store.PutAsync("a"u8.ToArray(), "2"u8.ToArray()));
        Assert.That(await RefusedAsync("LOOM1012", "get", "a", "--rev", "2"), Does.Contain("or without one"));
        Assert.That(await RefusedAsync("LOOM1013", "get", "a", "--rev", "99"), Does.Contain("or none"));
        Assert.That((await LoomAsync("get", "a")).Output, Is.EqualTo("a\t2\n"));

        Assert.That(Fails("put", "a", "3", "--lease=1234"), Does.Contain("requested lease not found"));
        string granted = await Advice.FollowAsync(
            Advice.Of(1014),
            "loom lease grant SECONDS",
            node.Endpoint,
            ("SECONDS", "60")
        );
        Assert.That(Ctl("put", "a", "3", $"--lease={granted.TrimEnd()}"), Is.EqualTo("OK\n"));
    }

    [Test]
    public async Task Users()
    {
        Ctl("role", "add", "r");
        Ctl("user", "add", "ann:pa");
        Ctl("user", "add", "bob", "--no-password");
        Ctl("put", "b", "1");
        Assert.That(Advice.Of(1057), Does.Contain("loom user add root"));
        Interop.Run("etcdctl", ["--endpoints", node.Endpoint, "user", "add", "root", "--interactive=false"], "pr\n");
        await Advice.FollowAsync(Advice.Of(1058), "loom user grant root root", node.Endpoint);
        await Advice.FollowAsync(Advice.Of(1065), "loom auth enable", node.Endpoint);

        Assert.That(await RefusedAsync("LOOM1050", "get", "b"), Does.Contain("--user NAME:PASSWORD"));
        Assert.That((await LoomAsync("--user", "root:pr", "get", "b")).Output, Is.EqualTo("b\t1\n"));

        await RefusedAsync("LOOM1066", "--user", "ann:pa", "get", "b");
        Ctl("--user", "root:pr", "user", "grant-role", "ann", "r");
        Assert.That(
            await FollowAsRootAsync(Advice.Of(1066), "loom --user root user show NAME", ("NAME", "ann")),
            Is.EqualTo("r\tnone\t\n")
        );
        Assert.That(Advice.Of(1054), Does.Contain("loom role grant ROLE readwrite KEY"));
        Ctl("--user", "root:pr", "role", "grant-permission", "r", "readwrite", "b");
        Assert.That((await LoomAsync("--user", "ann:pa", "get", "b")).Output, Is.EqualTo("b\t1\n"));

        await RefusedAsync("LOOM1053", "--user", "ann:forgotten", "get", "b");
        Assert.That(Advice.Of(1053), Does.Contain("loom --user root user passwd NAME"));
        Interop.Run(
            "etcdctl",
            ["--endpoints", node.Endpoint, "--user", "root:pr", "user", "passwd", "ann", "--interactive=false"],
            "new\n"
        );
        Assert.That((await LoomAsync("--user", "ann:new", "get", "b")).Output, Is.EqualTo("b\t1\n"));

        Assert.That(Advice.Of(1068), Does.Contain("delete it and add it with a password: loom user add NAME:PASSWORD"));
        Ctl("--user", "root:pr", "user", "delete", "bob");
        Ctl("--user", "root:pr", "user", "add", "bob:pb");
        await RefusedAsync("LOOM1066", "--user", "bob:pb", "get", "b");

        Assert.That(Fails("--user", "root:pr", "user", "delete", "root"), Does.Contain("invalid auth management"));
        await FollowAsRootAsync(Advice.Of(1055), "loom --user root auth disable");
        Ctl("user", "delete", "root");

        async Task<string> FollowAsRootAsync(string message, string command, params (string, string)[] names)
        {
            Assert.That(message, Does.Contain(command));
            return await Advice.FollowAsync(
                command.Replace("--user root", "--user root:pr", StringComparison.Ordinal),
                command.Replace("--user root", "--user root:pr", StringComparison.Ordinal),
                node.Endpoint,
                names
            );
        }
    }

    [Test]
    public async Task Alarms()
    {
        await node.Store.Maintenance.RaiseAlarmAsync(AlarmKind.Corrupt, new MemberId(0x1001));
        string refused = await RefusedAsync("LOOM1024", "put", "a", "2");
        Assert.That(
            refused,
            Does.Contain("Nothing was applied").And.Not.Contain("Outcome of this write"),
            "it says so once"
        );
        Assert.That(
            await Advice.FollowAsync(refused, "loom doctor --hashes", node.Endpoint),
            Does.Match("^[^\t]+\t2\t-?[0-9]+\t[0-9a-f]{8}\n$")
        );
        await Advice.FollowAsync(refused, "loom alarm disarm", node.Endpoint);
        Assert.That((await LoomAsync("put", "a", "2")).Code, Is.Zero);

        await node.Store.Maintenance.RaiseAlarmAsync(AlarmKind.NoSpace, new MemberId(0x1001));
        Assert.That(await RefusedAsync("LOOM1023", "put", "a", "3"), Does.Contain("loom alarm disarm"));
        string status = (await LoomAsync("status")).Output;
        Assert.That(status, Does.Contain("A call raised it"));
        await Advice.FollowAsync(status, "loom alarm disarm", node.Endpoint);
        Assert.That((await LoomAsync("put", "a", "3")).Code, Is.Zero);
    }

    private async Task<string> RefusedAsync(string code, params string[] arguments)
    {
        CommandRun run = await LoomAsync(arguments);
        Assert.That(run.Code, Is.Not.Zero, run.Output);
        Assert.That(run.Error, Does.Contain(code));
        return run.Error;
    }

    private Task<CommandRun> LoomAsync(params string[] arguments) =>
        CommandRun.OfAsync(["--endpoints", node.Endpoint, .. arguments]);

    private string Ctl(params string[] arguments) =>
        Interop.Run("etcdctl", ["--endpoints", node.Endpoint, .. arguments]);

    private string Fails(params string[] arguments) =>
        Interop.Run("etcdctl", ["--endpoints", node.Endpoint, .. arguments], mayFail: true);
}
