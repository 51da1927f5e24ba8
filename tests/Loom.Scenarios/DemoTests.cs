using System.Diagnostics;
using System.Text.Json;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>The README's first command, as a user runs it.</summary>
[TestFixture, NonParallelizable]
internal sealed class DemoTests
{
    [Test]
    public async Task The_demo_loses_no_write_and_finishes_the_jobs_of_its_dead_datacenter()
    {
        TestRun.RequireTime();
        string[] command = NodeProgram.Command(NodeProgram.Today, "demo", "--seconds", "20", "--json");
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
        Assert.That(Count("jobs_taken_over"), Is.Positive, await story);
    }
}
