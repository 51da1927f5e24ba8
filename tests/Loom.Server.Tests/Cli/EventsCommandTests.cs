using System.Text.Json;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary><c>loom events</c> against a real process.</summary>
[TestFixture]
internal sealed class EventsCommandTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task A_node_that_was_killed_still_tells_what_happened_before()
    {
        DirectoryInfo root = Directory.CreateTempSubdirectory("loom-events-");
        using (ProcessCluster cluster = new(["a@fra"], root.FullName))
        {
            await cluster.StartAsync("--log-level", "error");
            await cluster["a"].TerminateAsync();
            await cluster.StartAsync("--log-level", "error");
            cluster.KillAll();
            await cluster.StartAsync("--log-level", "error");

            string[] events = ["events", "--endpoints", cluster["a"].Endpoint];
            CommandRun plain = await CommandRun.OfAsync(events);
            CommandRun json = await CommandRun.OfAsync([.. events, "--since", "2020-01-01", "-o", "json"]);
            CommandRun future = await CommandRun.OfAsync([.. events, "--since", "2999-01-01T00:00:00+02:00"]);

            Assert.That(
                plain.Output.TrimEnd().Split('\n').Select(line => line.Split('\t')[3]).Where(IsStartOrStop),
                Is.EqualTo(
                    (string[])["MemberStarted", "MemberStops", "MemberStarted", "MemberStarted", "StopNotRecorded"]
                )
            );
            using JsonDocument document = JsonDocument.Parse(json.Output);
            JsonElement first = document.RootElement.GetProperty("events")[0];
            Assert.That(
                (first.GetProperty("id").GetInt32(), first.GetProperty("datacenter").GetString()),
                Is.EqualTo((3401, "fra"))
            );
            Assert.That((future.Code, future.Output), Is.EqualTo((0, "")));
        }

        root.Delete(recursive: true);

        static bool IsStartOrStop(string name) => name is "MemberStarted" or "MemberStops" or "StopNotRecorded";
    }

    [Test]
    public async Task A_time_that_cannot_be_read_is_a_usage_error()
    {
        CommandRun run = await CommandRun.OfAsync("events", "--since", "yesterday");

        Assert.That(run.Code, Is.EqualTo(Errors.ExitCode.Usage));
        Assert.That(run.Error, Does.Contain("--since is 'yesterday'").And.Contain("such as 1h"));
    }
}
