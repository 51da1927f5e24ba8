using System.Diagnostics;
using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>
/// etcd's own Go client against Loom: its recipes, its calls for members, and the way in which Kubernetes' API server
/// uses it (tests/interop/clientv3, which etcd passes as well). Built with Debian's golang-go and
/// golang-etcd-server-dev; skipped without them, a failure without them under LOOM_REQUIRE_INTEROP=1.
/// </summary>
[Category(Tier.Slow)]
public sealed class GoClientTests
{
    private const string Library = "/usr/share/gocode/src/go.etcd.io/etcd/clientv3";
    private const string Etcd = "/usr/bin/etcd";
    private const int MostMembers = 5;
    private string root = "";
    private string program = "";

    [OneTimeSetUp]
    public async Task BuildProgram()
    {
        if (!File.Exists("/usr/bin/go") || !Directory.Exists(Library))
        {
            TestRun.Lack("etcd's Go client is not installed (apt-get install golang-go golang-etcd-server-dev)");
        }

        root = Directory.CreateTempSubdirectory("loom-go-").FullName;
        program = Path.Combine(root, "clientv3");
        string sources = Path.Combine(TestRun.Repository, "tests", "interop", "clientv3");
        (int built, string words) = await RunAsync("go", ["build", "-o", program, .. Directory.GetFiles(sources)]);
        Assert.That(built, Is.Zero, words);
    }

    [OneTimeTearDown]
    public void RemoveRoot()
    {
        if (root.Length > 0)
        {
            Directory.Delete(root, recursive: true);
        }
    }

    [Test]
    public async Task Go_s_recipes_and_kubernetes_calls_work_unchanged()
    {
        using ProcessCluster cluster = await Clusters.ThreeAsync(Path.Combine(root, "data"));
        await RequireAsync(15, string.Join(',', cluster.Members.Select(node => node.ClientUrl)));
    }

    /// <summary>Members are added, moved, promoted and removed, with the responses and errors that etcd gives.</summary>
    [Test]
    [Category(Tier.Full)]
    public Task Go_s_calls_for_members_work_unchanged() => RequireOnOwnClusterAsync(6, "members", Loom);

    /// <summary>
    /// What the test above expects is what etcd does. An election of etcd may fail it, so it runs when it is asked for.
    /// </summary>
    [Test]
    [Explicit("checks the expectations against etcd itself")]
    public Task Etcd_passes_the_checks_of_members()
    {
        if (!File.Exists(Etcd))
        {
            TestRun.Lack("etcd is not installed (apt-get install etcd-server)");
        }

        return RequireOnOwnClusterAsync(6, "members", Etcd);
    }

    /// <summary>
    /// API servers list, watch, update and renew leases while one member becomes three, five, and three again. They
    /// lose no event and see none twice, and no update is applied twice.
    /// </summary>
    [Test]
    [Category(Tier.Full)]
    public Task Kubernetes_informers_miss_nothing_while_the_members_change() =>
        RequireOnOwnClusterAsync(1, "informers", Loom);

    private static string[] Loom => NodeProgram.Command(NodeProgram.Today, "serve");

    private async Task RequireOnOwnClusterAsync(int checks, string what, params string[] command)
    {
        string data = Directory.CreateDirectory(Path.Combine(root, TestContext.CurrentContext.Test.Name)).FullName;
        await RequireAsync(checks, [what, data, string.Join(',', FreePorts.Take(2 * MostMembers)), .. command]);
    }

    private async Task RequireAsync(int checks, params string[] arguments)
    {
        (int failures, string words) = await RunAsync(program, arguments);
        TestContext.Out.WriteLine(words);
        Assert.That(failures, Is.Zero, words);
        Assert.That(
            words.Split('\n').Count(line => line.StartsWith("ok ", StringComparison.Ordinal)),
            Is.EqualTo(checks),
            words
        );
    }

    private async Task<(int ExitCode, string Output)> RunAsync(string file, string[] arguments)
    {
        ProcessStartInfo start = new(file, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        start.Environment["GO111MODULE"] = "off";
        start.Environment["GOPATH"] = "/usr/share/gocode";
        start.Environment["GOCACHE"] = Path.Combine(root, "cache");
        using Process process = Process.Start(start)!;
        Task<string> output = process.StandardOutput.ReadToEndAsync(),
            error = process.StandardError.ReadToEndAsync();
        using CancellationTokenSource limit = new(TimeSpan.FromMinutes(4));
        try
        {
            await process.WaitForExitAsync(limit.Token);
        }
        finally
        {
            // The members that it started end with it.
            process.Kill();
        }

        return (process.ExitCode, await output + await error);
    }
}
