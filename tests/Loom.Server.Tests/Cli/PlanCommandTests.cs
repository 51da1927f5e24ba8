using Loom.Server.Errors;
using Loom.TestNodes;

namespace Loom.Server.Tests.Cli;

/// <summary>What <c>loom plan</c> prints.</summary>
[TestFixture]
internal sealed class PlanCommandTests
{
    [Test]
    public async Task As_JSON_it_has_the_same_answers() =>
        Assert.That(
            (await CommandRun.OfAsync("plan", "east:2,west:1", "-o", "json")).Output,
            Is.EqualTo(
                """{"format":1,"plan":"east:2,west:1","answers":[{"question":"Can any one datacenter be lost?","yes":false,"because":"without datacenter east, 1 of 3 voters is left, and a write needs 2"},{"question":"Can any one member be lost?","yes":true,"because":""}],"steps":["make one voter in east a standby","add one voter in a new datacenter, new1"],"mended":"east:1+1,west:1,new1:1"}"""
                    + "\n"
            )
        );

    [TestCase("east", "'east' is no datacenter with its number of voters")]
    [TestCase("east:-1", "'east:-1' is no datacenter with its number of voters")]
    [TestCase("east:1,east:2", "datacenter east is there twice")]
    [TestCase("east:0+3", "the plan has no voter")]
    [TestCase("east:10", "a plan may have 9 voters and 60 members")]
    [TestCase("east:2147483647,west:2147483647", "a plan may have 9 voters and 60 members")]
    public async Task A_plan_that_is_none_is_refused(string plan, string problem)
    {
        CommandRun run = await CommandRun.OfAsync("plan", plan);
        Assert.That((run.Code, run.Output), Is.EqualTo((ExitCode.Usage, "")));
        Assert.That(run.Error, Does.Contain(problem));
    }
}
