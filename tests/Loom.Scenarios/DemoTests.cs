using System.Diagnostics;
using System.Text.Json;
using System.Text.RegularExpressions;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>The README's first command, as a user runs it.</summary>
[TestFixture]
internal sealed class DemoTests
{
    [TestCase(false)]
    [TestCase(true, Category = Tier.Full)]
    [Category(Tier.Slow)]
    public async Task The_demo_loses_no_write_and_finishes_the_jobs_of_its_dead_datacenter(bool hasWan)
    {
        string[] flags = hasWan ? ["--for", "20s", "--wan", "2ms,4ms,8ms"] : [];
        string[] command = NodeProgram.Command(NodeProgram.Today, ["demo", .. flags, "-o", "json"]);
        using Process demo = Process.Start(
            new ProcessStartInfo(command[0], command[1..])
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            }
        )!;
        Task<string> story = demo.StandardError.ReadToEndAsync();
        string output = await demo.StandardOutput.ReadToEndAsync();
        await demo.WaitForExitAsync();
        Assert.That(demo.ExitCode, Is.Zero, await story);
        using JsonDocument summary = JsonDocument.Parse(output);
        long Count(string name) => summary.RootElement.GetProperty(name).GetInt64();

        Assert.That(
            (Count("lost"), Count("jobs_unfinished"), Count("wrong_results")),
            Is.EqualTo((0L, 0L, 0L)),
            await story
        );
        Assert.That((Count("stale_reads"), Count("linearizable_reads") > 0), Is.EqualTo((0L, true)), await story);
        Assert.That(
            summary.RootElement.GetProperty("read_ms").EnumerateObject().Select(time => time.Name),
            hasWan ? Is.EqualTo(["east", "west", "south"]) : Is.Empty
        );
        Assert.That(Count("jobs_taken_over"), Is.Positive, await story);

        // The page must outlive the datacenter.
        Match page = Regex.Match(
            await story,
            @"watch it in a browser: http://127\.0\.0\.1:\d+/loom \(a member in (\w+)\)"
        );
        Assert.That(page.Success, Is.True, await story);
        Assert.That(
            page.Groups[1].Value,
            Is.Not.EqualTo(summary.RootElement.GetProperty("killed_datacenter").GetString())
        );
    }
}
