using System.Runtime.Versioning;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Which cluster a command goes to, and with whose password. The contexts lie in a folder of the test.</summary>
[UnsupportedOSPlatform("windows")]
internal sealed class ContextTests
{
    private string folder = null!;

    private string Location => Path.Combine(folder, "loom", "contexts.json");

    [SetUp]
    public void MakeFolder() => folder = Directory.CreateTempSubdirectory("loom-contexts-").FullName;

    [TearDown]
    public void RemoveFolder() => Directory.Delete(folder, recursive: true);

    [Test]
    public async Task A_context_is_added_used_listed_and_removed()
    {
        await using TestNode node = await TestNode.StartAsync();
        await RunAsync($"context add here --endpoints {node.Endpoint}");
        await RunAsync("context add far --endpoints h:1 --user ann:secret");
        await RunAsync("context use here");

        Assert.That((await RunAsync("put a 1")).Code, Is.Zero);
        Assert.That(node.Store.Get("a"u8.ToArray()), Is.Not.Null);
        Assert.That(
            (await RunAsync("context list")).Output,
            Is.EqualTo($"far\t\th:1\tann\nhere\t*\t{node.Endpoint}\t\n")
        );
        Assert.That(
            (await RunAsync("context show far -o json")).Output,
            Does.Contain("\"has_password\":true").And.Not.Contain("secret")
        );
        Assert.That((await RunAsync("__complete get --context f")).Output, Is.EqualTo("far\t\n"));
        Assert.That(File.GetUnixFileMode(Location), Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite));

        Assert.That((await RunAsync("context add here --endpoints h:2")).Error, Does.Contain("--force"));
        await RunAsync("context remove here");
        Assert.That((await RunAsync("context show")).Output, Is.EqualTo("endpoints\t127.0.0.1:2379\n"));
    }

    [TestCase("", "", "context now endpoints now:1 user ann password (hidden)")]
    [TestCase(
        "--context other",
        "LOOM_ENDPOINTS=v:1 LOOM_USER=v LOOM_CONTEXT=now",
        "context other endpoints other:1 user bob"
    )]
    [TestCase(
        "",
        "LOOM_CONTEXT=other ETCDCTL_ENDPOINTS=v:1 ETCDCTL_PASSWORD=v",
        "context other endpoints other:1 user bob"
    )]
    [TestCase("--context other", "LOOM_PASSWORD=v", "context other endpoints other:1 user bob password (hidden)")]
    [TestCase(
        "--context now --endpoints http://now:1",
        "",
        "context now endpoints http://now:1 user ann password (hidden)"
    )]
    [TestCase("--context now --endpoints f:1 --password p", "", "context now endpoints f:1 user ann password (hidden)")]
    [TestCase(
        "--context now --endpoints https://now:1",
        "",
        "context now endpoints https://now:1 user ann password (hidden)"
    )]
    [TestCase("--context other --endpoints f:1", "", "context other endpoints f:1 user bob")]
    [TestCase("--endpoints f:1", "LOOM_ENDPOINTS=v:1", "endpoints f:1")]
    [TestCase("", "ETCDCTL_ENDPOINTS=v:1", "endpoints v:1")]
    [TestCase("", "LOOM_USER=carl", "context now endpoints now:1 user carl")]
    public async Task Flags_win_then_a_named_context_then_variables_then_the_current_context(
        string flags,
        string variables,
        string expected
    )
    {
        Save(
            """
            {"format":1,"current":"now","contexts":{
              "now":{"endpoints":"now:1","user":"ann","password":"secret"},"other":{"endpoints":"other:1","user":"bob"}}}
            """
        );
        CommandRun run = await RunAsync("context show " + flags, variables);
        Assert.That(run.Output.Replace('\t', ' ').Replace('\n', ' ').TrimEnd(), Is.EqualTo(expected), run.Error);
    }

    [TestCase("get a --context prod", "", "there is no context 'prod'")]
    [TestCase("get a", "LOOM_CONTEXT=a LOOM_ENDPOINTS=h:1", "LOOM_CONTEXT and LOOM_ENDPOINTS are both set")]
    [TestCase("get a", "LOOM_CONTXT=a", "unknown variable LOOM_CONTXT")]
    [TestCase("context use prod", "", "there is no context 'prod'")]
    [TestCase("context add a/b --endpoints h:1", "", "'a/b' cannot be the name")]
    [TestCase("context add a", "LOOM_ENDPOINTS=h:1", "no endpoint is given")]
    public async Task A_mistake_reaches_no_cluster_and_saves_nothing(string line, string variables, string problem)
    {
        CommandRun run = await RunAsync(line, variables);
        Assert.That((run.Code, File.Exists(Location)), Is.EqualTo((2, false)));
        Assert.That(run.Error, Does.StartWith("error: " + problem));
    }

    [TestCase("http://other:1")]
    [TestCase("https://other:1")]
    [TestCase("http://prod:1")]
    [TestCase("prod:1")]
    [TestCase("https://prod:1,https://other:1")]
    public async Task The_password_of_a_context_goes_only_to_its_own_endpoints(string endpoints)
    {
        await RunAsync("context add prod --endpoints https://prod:1,https://prod:2 --user ann:secret");
        CommandRun run = await RunAsync($"get a --endpoints {endpoints}", "LOOM_CONTEXT=prod");
        Assert.That(run.Code, Is.EqualTo(2));
        Assert.That(run.Error, Does.Contain("the context's password was not sent"));
        Assert.That((await RunAsync("context show --endpoints https://prod:2", "LOOM_CONTEXT=prod")).Code, Is.Zero);
    }

    [TestCase("{\"contexts\":")]
    [TestCase("{\"format\":2}")]
    [TestCase("{\"contexts\":null}")]
    [TestCase("{\"contexts\":{\"a\":{}}}")]
    public async Task A_damaged_file_is_reported_and_kept(string content)
    {
        Save(content);
        Assert.That(
            (await RunAsync("context add b --endpoints h:1")).Error,
            Does.StartWith($"error: {Location} cannot be used")
        );
        Assert.That(await File.ReadAllTextAsync(Location), Is.EqualTo(content));
        Assert.That((await RunAsync("explain 5")).Output, Does.StartWith("5: no quorum\n"), "it needs no context");
    }

    [Test]
    public async Task A_password_that_others_can_read_is_not_used()
    {
        await RunAsync("context add a --endpoints h:1 --user ann:secret");
        File.SetUnixFileMode(Location, File.GetUnixFileMode(Location) | UnixFileMode.OtherRead);
        Assert.That((await RunAsync("get a --context a")).Error, Does.EndWith($"chmod 600 {Location}\n"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Commands_at_the_same_time_lose_no_context()
    {
        await Task.WhenAll(
            Enumerable.Range(0, 4).Select(i => Task.Run(() => RunAsync($"context add c{i} --endpoints h:1")))
        );
        Assert.That((await RunAsync("context list")).Output.Count('\n'), Is.EqualTo(4));
    }

    private void Save(string content)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Location)!);
        File.WriteAllText(Location, content);
        File.SetUnixFileMode(Location, UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }

    private Task<CommandRun> RunAsync(string line, string variables = "") =>
        CommandRun.OfAsync(
            Words(variables)
                .Append("XDG_CONFIG_HOME=" + folder)
                .Select(v => v.Split('=', 2))
                .ToDictionary(v => v[0], v => v[1]),
            Words(line)
        );

    private static string[] Words(string line) => line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
}
