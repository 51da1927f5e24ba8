using System.Text.Json;
using Loom.Server.Tests.Doctor;
using Loom.Store.Inspection;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Goal: each tool shows the read lease of a far member. Method: only south1 reads, 200 ms from the others.</summary>
[TestFixture]
[Category(Tier.Full)]
internal sealed class ReadLeaseViewTests
{
    private const int South = 2;

    private InProcessCluster<ServeRun> cluster = null!;

    [SetUp]
    public async Task StartAsync()
    {
        cluster = ServeKind.NewThree();
        for (int i = 0; i < cluster.Count; i++)
        {
            string delays = i == South ? "east=200,west=200" : "south=200";
            cluster.Start(i, "--election-timeout", "3s", "--read-leases", "--test-peer-delay", delays);
        }

        await cluster.WaitUntilReadyAsync();
    }

    [TearDown]
    public async Task StopAsync() => await cluster.DisposeAsync();

    [Test]
    public async Task Status_metrics_why_and_the_doctor_show_the_holder()
    {
        // Neither a start nor a call of an operator takes a lease.
        Assert.That((await UntilAsync("status", "Read leases (3s)")).Output, Does.Contain("are on, and no member "));

        // A holder that stalls for a quarter of the duration gets no lease for ten durations.
        await UntilAsync("config set read-leases 40s", "-> '40s'");
        await UntilAsync("put a 1", "OK");

        JsonElement south = await Wait.UntilAsync(
            async () =>
            {
                await ReadAsync();
                JsonElement status = JsonElement.Parse((await UntilAsync("status -o json", "members")).Output);
                return status
                    .GetProperty("members")
                    .EnumerateArray()
                    .Single(m => $"{m.GetProperty("name")}" == "south1");
            },
            member =>
                member.GetProperty("holds_read_lease").GetBoolean()
                && member.TryGetProperty("report", out JsonElement report)
                && report.GetProperty("local_reads_last_minute").GetInt64() > 0
        );
        Assert.That(south.GetProperty("report").TryGetProperty("leader_reads_last_minute", out _));
        await UntilReadAsync("status", "Read leases (40s) are held by south1.\n", " on south1.\n");

        string east = await UntilMetricsAsync(0, "\nloom_raft_peer_holds_read_lease{peer=");
        Assert.That(east, Does.Contain("\nloom_raft_holds_read_lease 0\n").And.Contain("{path=\"leader\"} 0\n"));
        string metrics = await UntilMetricsAsync(South, "\nloom_raft_holds_read_lease 1\n");
        Assert.That(metrics, Does.Match(@"\nloom_store_linearizable_reads_total\{path=""lease""\} [1-9]"));
        Assert.That(metrics, Does.Match(@"\nloom_store_linearizable_reads_total\{path=""leader""\} [1-9]"));

        // East and west are a quorum at once.
        await Wait.UntilAsync(
            async () =>
            {
                await ReadAsync();
                await LoomAsync("put a 2");
                return await LoomAsync("why --limit 100");
            },
            why => why.Output.Contains("\tleaseholder\tsouth1\tA quorum had the write", StringComparison.Ordinal)
        );

        // All three have one clock. A precise rate needs the pings of some seconds.
        DoctorRun doctor = await Wait.UntilAsync(
            async () =>
            {
                // The doctor knows only the last minute.
                await ReadAsync();
                await LoomAsync("put a 3");
                return await DoctorRun.OfAsync("--endpoints", cluster.Endpoint(0), "--wait", "8s");
            },
            run =>
                run.Examined == 3
                && FactsOf(run, "south1") is { HoldsReadLease: true, Root.Load: { LocalReads: > 0, Writes: > 0 } }
                && FactsOf(run, "east1").Root!.Links.All(link => Math.Abs(link.ClockFasterPercent ?? 100) < 1),
            run => run.Run.ToString()
        );
        Assert.That(FactsOf(doctor, "east1").ReadLeaseMilliseconds, Is.EqualTo(40_000));
    }

    private static MemberReport FactsOf(DoctorRun run, string name) =>
        run.Facts!.Members.Single(member => member.Name == name).Facts!;

    private static bool Has(string output, string[] texts) =>
        texts.All(text => output.Contains(text, StringComparison.Ordinal));

    private Task<CommandRun> LoomAsync(string line, int member = 0) =>
        CommandRun.OfAsync(["--endpoints", cluster.Endpoint(member), .. line.Split(' ')]);

    /// <summary>Reads on south1 while east1 leads. A stall may have moved the leader.</summary>
    private async Task ReadAsync()
    {
        if (!Has(await MetricsAsync(0), ["\nloom_raft_is_leader 1\n"]))
        {
            await LoomAsync("member transfer-leadership east1");
        }

        await LoomAsync("get a", South);
    }

    private async Task<string> MetricsAsync(int member)
    {
        using HttpClient http = new();
        return await http.GetStringAsync(new Uri($"{cluster.ClientUrl(member)}/metrics"));
    }

    private Task<CommandRun> UntilAsync(string line, params string[] texts) =>
        Wait.UntilAsync(() => LoomAsync(line), run => Has(run.Output, texts));

    private Task<CommandRun> UntilReadAsync(string line, params string[] texts) =>
        Wait.UntilAsync(
            async () =>
            {
                await ReadAsync();
                return await LoomAsync(line);
            },
            run => Has(run.Output, texts)
        );

    private Task<string> UntilMetricsAsync(int member, params string[] texts) =>
        Wait.UntilAsync(
            async () =>
            {
                await ReadAsync();
                return await MetricsAsync(member);
            },
            text => Has(text, texts)
        );
}
