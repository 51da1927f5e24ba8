using Loom.TestNodes;

namespace Loom.Server.Tests.Cli;

[TestFixture]
internal sealed class HelpTests
{
    [Test]
    public async Task The_first_help_names_each_command_on_one_screen()
    {
        string help = (await CommandRun.OfAsync("--help")).Output;
        string[] lines = help.TrimEnd().Split('\n');
        Assert.That(lines, Has.Length.AtMost(24).And.All.Length.AtMost(80));
        string commands = (await CommandRun.OfAsync("__complete", "")).Output;
        Assert.That(
            commands.TrimEnd().Split('\n').Select(line => line.Split('\t')[0]),
            Is.SubsetOf(help.Split(' ', '\n'))
        );
        Assert.That(
            lines.Select(line => line.Split(' ')[0]),
            Is.SupersetOf((string[])["Keys", "Cluster", "Backups", "Access"])
        );
    }

    [TestCase("get", true)]
    [TestCase("backup save", true)]
    [TestCase("backup restore", false)]
    [TestCase("backup", false)]
    [TestCase("completion", false)]
    public async Task A_command_shows_only_the_options_that_it_uses(string command, bool callsMember)
    {
        CommandRun help = await CommandRun.OfAsync(["help", .. command.Split(' ')]);
        Assert.That(help, Is.EqualTo(await CommandRun.OfAsync([.. command.Split(' '), "--help"])));
        Assert.That(help.Code, Is.Zero);
        Assert.That(help.Output, Does.Contain(command));
        Assert.That(help.Output.Contains("--cacert", StringComparison.Ordinal), Is.EqualTo(callsMember));
    }

    [TestCase("snapshot save x", "loom backup save")]
    [TestCase("endpoint health", "loom status")]
    [TestCase("move-leader 1", "loom member transfer-leadership")]
    [TestCase("transfer-leadership a", "did you mean member transfer-leadership?")]
    public async Task A_guess_leads_to_the_command(string guess, string hint)
    {
        CommandRun run = await CommandRun.OfAsync(guess.Split(' '));
        Assert.That(run.Code, Is.EqualTo(2));
        Assert.That(run.Error, Does.Contain(hint));
    }
}
