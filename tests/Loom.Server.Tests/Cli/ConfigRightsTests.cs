using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

[TestFixture]
internal sealed class ConfigRightsTests : WithNode
{
    [Test]
    [Category(Tier.Slow)]
    public async Task Any_user_reads_the_settings_and_only_root_changes_or_tries_one()
    {
        EnableUsers();
        Assert.That((await LoomAsync("config get")).Error, Does.StartWith("error LOOM1050"));
        Assert.That((await LoomAsync("config get quota --user ann:pw")).Output, Is.EqualTo("2GiB\n"));
        foreach (string change in (string[])["config set quota 1GiB", "config set quota 1GiB --dry-run"])
        {
            Assert.That((await LoomAsync(change)).Error, Does.StartWith("error LOOM1050"));
            Assert.That((await LoomAsync($"{change} --user ann:pw")).Error, Does.StartWith("error LOOM1066"));
        }

        CommandRun root = await LoomAsync("config set quota much --user root:pw");
        Assert.That(root.Error, Does.StartWith("error LOOM1001: ").And.Contain("'much'").And.Contain("quota"));
    }
}
