using System.Globalization;
using System.Text.RegularExpressions;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>
/// Goal: the flag and the settings command name the leased prefixes, and a lease serves only those. Method: the metrics
/// of south1 count the reads that its lease has served.
/// </summary>
[TestFixture]
[Category(Tier.Full)]
internal sealed partial class LeasedPrefixesTests
{
    private const int South = 2;

    private InProcessCluster<ServeRun> cluster = null!;

    [SetUp]
    public async Task StartAsync()
    {
        cluster = ServeKind.NewThree();
        await cluster.StartAllWithAsync("--election-timeout", "3s", "--read-lease-prefixes", "flags/,config/");
    }

    [TearDown]
    public async Task StopAsync() => await cluster.DisposeAsync();

    [Test]
    public async Task A_lease_serves_only_its_prefixes_and_the_settings_command_changes_them()
    {
        await UntilAsync("status", "Read leases (3s, for config/,flags/) are on, and no member ");
        await UntilAsync("put config/rate 1", "OK");
        await UntilLocalAsync("config/rate");
        await RequireLeaderAsync("users/ann");

        await UntilAsync("config set read-leases users/", "Writes of those keys wait for the holders");
        await UntilAsync("config get read-leases", "3s,users/");
        await UntilLocalAsync("users/ann");
        await RequireLeaderAsync("config/rate");
    }

    [GeneratedRegex(@"linearizable_reads_total\{path=""lease\w*""\} (\d+)")]
    private static partial Regex LeaseCounters();

    private Task<CommandRun> LoomAsync(string line, int member = 0) =>
        CommandRun.OfAsync(["--endpoints", cluster.Endpoint(member), .. line.Split(' ')]);

    private Task<CommandRun> UntilAsync(string line, string text) =>
        Wait.UntilAsync(() => LoomAsync(line), run => run.Output.Contains(text, StringComparison.Ordinal));

    private async Task UntilLocalAsync(string key)
    {
        long before = await ReadsByLeaseAsync();
        await Wait.UntilAsync(
            async () =>
            {
                await LoomAsync($"get {key}", South);
                return await ReadsByLeaseAsync();
            },
            reads => reads > before
        );
    }

    /// <summary>A read on the holder sees a write that was just acknowledged, and the lease does not serve it.</summary>
    private async Task RequireLeaderAsync(string key)
    {
        long before = await ReadsByLeaseAsync();
        await UntilAsync($"put {key} fresh", "OK");
        Assert.That((await LoomAsync($"get {key}", South)).Output, Does.Contain("fresh"));
        Assert.That(await ReadsByLeaseAsync(), Is.EqualTo(before));
    }

    private async Task<long> ReadsByLeaseAsync()
    {
        using HttpClient http = new();
        string metrics = await http.GetStringAsync(new Uri($"{cluster.ClientUrl(South)}/metrics"));
        return LeaseCounters()
            .Matches(metrics)
            .Sum(match => long.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture));
    }
}
