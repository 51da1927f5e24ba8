using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Goal: a mistake in <c>loom member</c> changes nothing, and the message says what to write instead.</summary>
[TestFixture]
internal sealed class MemberCommandTests
{
    private static readonly string[] FourthVoter =
    [
        "add",
        "west2",
        "--datacenter",
        "west",
        "--peer-urls",
        "http://127.0.0.1:1",
    ];
    private InProcessCluster<ServeRun> cluster = null!;

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        cluster = ServeKind.NewThree();

        // The test runner prints what a fixture logs outside its tests, also if they all pass.
        await cluster.StartAllWithAsync("--log-level", "error");
    }

    [OneTimeTearDown]
    public async Task StopAsync() => await cluster.DisposeAsync();

    [TestCase("replace|east1|west1", "west1 is a voter already", "loom member remove east1")]
    [TestCase("replace|east1|east1", "east1 is a voter already", "loom member remove east1")]
    [TestCase("add||--peer-urls|http://h:1", "the name '' cannot stand in a list of members", "such as west2")]
    [TestCase("add|a,b|--peer-urls|http://h:1", "the name 'a,b' cannot stand in a list", "without , = @ /")]
    [TestCase(
        "add|a|--datacenter|x/y|--peer-urls|http://h:1",
        "the datacenter 'x/y' cannot stand in a list",
        "without , = @ /"
    )]
    [TestCase("add|a|--standby|--learner|--peer-urls|http://h:1", "--standby and --learner exclude each other", "")]
    [TestCase("add|a|--peer-urls|http://0.0.0.0:1", "no member can be reached at http://0.0.0.0:1", "its address")]
    [TestCase("add|a|--peer-urls|h:1", "--peer-urls has 'h:1', which is not http://host:port", "write http://")]
    [TestCase("update|west1|--peer-urls|h:1", "--peer-urls has 'h:1', which is not http://host:port", "write http://")]
    [TestCase("add|a|--peer-urls|,", "the member has no peer URL", "http://")]
    public async Task A_mistake_changes_nothing(string line, string problem, string fix)
    {
        string before = (await RunAsync("list")).Output;
        CommandRun run = await RunAsync(line.Split('|'));
        Assert.That((run.Code, run.Output), Is.EqualTo((2, "")), run.Error);
        Assert.That(run.Error, Does.StartWith("error: " + problem).And.Contain("\nhint: ").And.Contain(fix));
        Assert.That((await RunAsync("list")).Output, Is.EqualTo(before));
    }

    [Test]
    public async Task A_mistyped_name_is_not_taken_for_a_member_that_is_gone()
    {
        Assert.That((await RunAsync([.. FourthVoter, "--standby"])).Code, Is.Zero);
        CommandRun[] runs =
        [
            await RunAsync("replace", "wset1", "west2"),
            await RunAsync("replace", "west1", "wset1"),
            await RunAsync("remove", "wset1"),
        ];
        CommandRun again = await RunAsync([.. FourthVoter, "--standby"]);
        Assert.That((await RunAsync("remove", "west2")).Code, Is.Zero);

        Assert.That(runs.Select(run => run.Code), Is.All.EqualTo(3));
        Assert.That(runs.Select(run => run.Error), Has.All.Contain("there is no member 'wset1'"));
        Assert.That(again.Error, Does.Contain("has a member west2"));
    }

    [Test]
    public async Task A_fourth_voter_in_three_datacenters_is_refused([Values] bool isDryRun)
    {
        // A voter that the leader has not heard yet does not count, and then no datacenter may be lost anyway.
        await Wait.UntilAsync(() => RunAsync([.. FourthVoter, "--dry-run"]), run => run.Code != 0);
        CommandRun refused = await RunAsync(isDryRun ? [.. FourthVoter, "--dry-run"] : FourthVoter);
        Assert.That(refused.Error, Does.Contain("LOOM1029").And.Contain("datacenter west").And.Contain("as learners"));
        Assert.That((await RunAsync("list")).Output, Does.Not.Contain("west2"));
    }

    [Test]
    public async Task A_new_member_is_told_how_to_start()
    {
        CommandRun added = await RunAsync([.. FourthVoter, "--accept-risk", "the fifth follows"]);
        Assert.That(added.Code, Is.Zero, added.Error);
        Assert.That(
            added.Error,
            Does.Contain(
                    "start it with: loom serve --name west2 --data-dir DIR --listen-client-urls URL --initial-cluster-state existing --initial-cluster '"
                )
                .And.Contain("west2@west=http://127.0.0.1:1")
                .And.Contain("note: once west2 has the data and votes: ")
                .And.Contain("You can lose any one member")
        );
        Assert.That((await RunAsync("remove", "west2")).Code, Is.Zero);
    }

    [Test]
    [Category(Loom.TestSupport.Tier.Slow)]
    public async Task A_new_member_is_told_the_token_of_its_cluster()
    {
        using ProcessCluster withToken = new(["east1@east"]);
        await withToken.StartAsync();
        CommandRun added = await CommandRun.OfAsync([
            "member",
            .. FourthVoter,
            "--standby",
            "--endpoints",
            withToken["east1"].Endpoint,
        ]);
        Assert.That(added.Error, Does.Contain($"' --initial-cluster-token '{ProcessCluster.Token}'"));
    }

    private Task<CommandRun> RunAsync(params string[] arguments) =>
        CommandRun.OfAsync(["member", .. arguments, "--endpoints", cluster.Endpoint(0)]);
}
