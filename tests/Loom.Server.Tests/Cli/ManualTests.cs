using System.CommandLine;
using Loom.Server.Cli.Shell;
using Loom.Server.Configuration;
using Loom.Server.Errors;

namespace Loom.Server.Tests.Cli;

/// <summary>The man pages say what the command tree and the table of settings say. packaging/tests gives them to man.</summary>
[TestFixture]
internal sealed class ManualTests
{
    [Test]
    public void Each_command_that_is_not_hidden_has_a_page_with_its_arguments_and_options()
    {
        Command add = new("add", "Add one. It may take a while")
        {
            new Argument<string>("name") { Description = "who" },
            new Option<int>("--tries", "-t") { Description = "how often", DefaultValueFactory = _ => 3 },
            new Option<bool>("--secret") { Hidden = true },
        };
        Dictionary<string, string> pages = Pages(new Command("member") { add }, new Command("inner") { Hidden = true });

        Assert.That(pages.Keys, Is.EquivalentTo(new[] { "loom.1", "loom-member.1", "loom-member-add.1" }));
        Assert.That(
            pages["loom-member-add.1"],
            Does.Contain("loom\\-member\\-add \\- Add one\n")
                .And.Contain("loom member add [OPTION]... NAME\n")
                .And.Contain("\\fB\\-\\-tries, \\-t\\fR \\fIvalue\\fR\nhow often [default: 3]\n")
                .And.Not.Contain("secret")
        );
    }

    [Test]
    public void The_page_of_serve_has_the_settings_that_work_and_no_others()
    {
        string page = Pages(new Command("serve"))["loom-serve.1"].Replace("\\-", "-", StringComparison.Ordinal);
        Assert.That(
            SettingTable.All.Where(setting => page.Contains($"\\fB--{setting.Name}\\fR", StringComparison.Ordinal)),
            Is.EqualTo(SettingTable.All.Where(setting => setting.Use == SettingUse.Works))
        );
    }

    [Test]
    public void A_help_text_stays_text() =>
        Assert.That(
            Pages(new Command("get", ".loom\\x\n.y \u2026"))["loom-get.1"],
            Does.Contain("\n\\&.loom\\ex\n.br\n\\&.y \\[u2026]\n")
        );

    [Test]
    public void The_first_page_explains_the_exit_codes() =>
        Assert.That(Pages()["loom.1"], Does.Contain($"\\fB{ExitCode.OutcomeUnknown}\\fR\nThe write may"));

    private static Dictionary<string, string> Pages(params Command[] commands)
    {
        RootCommand root = new("The program");
        Array.ForEach(commands, root.Subcommands.Add);
        return new ManualPages(root, "2026-12-31").All().ToDictionary();
    }
}
