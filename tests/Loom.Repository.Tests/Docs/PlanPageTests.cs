using Loom.TestNodes;

namespace Loom.Repository.Tests.Docs;

/// <summary>The page of <c>loom plan</c> shows exactly what the command prints.</summary>
internal sealed class PlanPageTests
{
    [Test]
    public async Task The_page_shows_what_the_command_prints()
    {
        IReadOnlyList<ShellBlock> calls =
        [
            .. DocPage
                .Read("docs/operate/start-a-cluster.md")
                .Blocks.Where(block => block.Commands.StartsWith("loom plan ", StringComparison.Ordinal)),
        ];
        Assert.That(calls, Has.Count.GreaterThanOrEqualTo(3));
        foreach (ShellBlock call in calls)
        {
            CommandRun run = await CommandRun.OfAsync(call.Commands.TrimEnd().Split(' ')[1..]);
            Assert.That(run.Output, Is.EqualTo(call.WholeOutput), call.Commands);
        }
    }
}
