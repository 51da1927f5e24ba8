using Loom.Server.Tests.Cli;
using Loom.TestSupport;

namespace Loom.Server.Tests.Hosting;

/// <summary>Goal: <c>journalctl -p warning</c> shows what is wrong. Method: JOURNAL_STREAM names the test's pipe.</summary>
[Category(Tier.Slow)]
internal sealed class JournalTests
{
    private const string UnderSystemd = "JOURNAL_STREAM=8:$(stat -Lc %i /proc/self/fd/2) exec ";

    [TestCase(UnderSystemd, "<3>")]
    [TestCase("JOURNAL_STREAM=8:1 exec ", "")]
    public async Task An_error_has_a_priority_only_in_the_journal(string start, string prefix)
    {
        using Shell shell = new();
        Assert.That(
            (await shell.RunAsync(start + "loom serve --nmae a")).Error,
            Does.Match($"^{prefix}error.*\n{prefix}hint")
        );
    }

    [Test]
    public async Task The_log_and_the_own_lines_of_a_node_have_their_priorities()
    {
        using Shell shell = new();
        Shell.Job node = shell.Start(
            $"{UnderSystemd}loom serve --max-wals 5 --listen-client-urls http://127.0.0.1:{FreePorts.Take()}"
        );
        await node.SaysAsync("loom: ready");
        await node.SaysAsync("<6>Loom.");
        Assert.That(
            node.Error,
            Does.Contain("<6>loom: ready").And.Contain("<4>loom: warning").And.Not.Contain(" in )")
        );
    }
}
