using Loom.Raft;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

[TestFixture]
internal sealed class MaxAgeTests : WithNode
{
    [Test]
    [Category(Tier.Slow)]
    public async Task Without_a_quorum_a_get_succeeds_only_within_its_age()
    {
        await PutAsync("a", "1");
        EnableUsers();
        Assert.That((await LoomAsync("get a --max-age 1h --user ann:pw")).Output, Is.EqualTo("a\t1\n"));
        Ctl("--user root:pw auth disable");
        Node.Node.Fault = _ => new RaftException(RaftErrorCode.NoQuorum, "no quorum");

        Assert.That((await LoomAsync("get a --max-age 1h")).Output, Is.EqualTo("a\t1\n"));
        CommandRun tooOld = await LoomAsync("get a --max-age 1us");
        Assert.That((tooOld.Code, tooOld.Output), Is.EqualTo((5, "")));
        Assert.That(tooOld.Error, Does.StartWith("error LOOM1007: ").And.Contain("an age"));
    }

    [TestCase("get a --max-age 5", "--max-age is '5'")]
    [TestCase("get a --max-age 5s --consistency s", "exclude each other")]
    [TestCase("get a --max-age 5s --consistency l", "exclude each other")]
    public async Task A_wrong_use_is_refused(string line, string problem)
    {
        CommandRun run = await LoomAsync(line);
        Assert.That((run.Code, run.Output), Is.EqualTo((2, "")));
        Assert.That(run.Error, Does.Contain(problem));
    }
}
