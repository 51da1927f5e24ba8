using System.CommandLine;
using System.Text.RegularExpressions;
using Loom.Repository.Tests.Words;
using Loom.Server.Cli;
using Loom.TestSupport;

namespace Loom.Repository.Tests.Docs;

/// <summary>No command escapes <see cref="PageCommandsTests"/> unseen. These tests only read the pages.</summary>
internal sealed class PageMarksTests
{
    private static readonly DocPage[] Pages = [.. DocPage.All()];

    [Test]
    public void Each_block_is_run_or_names_its_test_or_gives_a_reason()
    {
        string setups = File.ReadAllText(PageRun.Setups);
        HashSet<string?> tests = [.. WordsTests.Files("tests", "*Tests.cs").Select(Path.GetFileNameWithoutExtension)];
        List<string> wrong = [];
        foreach (DocPage page in Pages)
        {
            wrong.AddRange(page.Faults);
            if (!setups.Contains($"\nsetup_{page.Setup}()", StringComparison.Ordinal))
            {
                wrong.Add($"{page.File}: setups.sh has no setup '{page.Setup}'");
            }

            wrong.AddRange(
                page.Blocks.Where(block => block.TestedBy is { } name && !tests.Contains(name) && !IsScript(name))
                    .Select(block => $"{page.File}:{block.Line}: there is no test class or script '{block.TestedBy}'")
            );
        }

        Assert.That(wrong, Is.Empty, string.Join('\n', wrong));

        static bool IsScript(string name) => File.Exists(Path.Combine(TestRun.Repository, name));
    }

    [Test]
    public void Each_command_of_loom_is_in_a_block_that_is_run()
    {
        CommandContext context = new()
        {
            Input = Stream.Null,
            Output = TextWriter.Null,
            Error = TextWriter.Null,
            Environment = new Dictionary<string, string>(),
        };
        string run = string.Concat(
            Pages
                .SelectMany(page => page.Blocks)
                .Where(block => block.NotRun is null)
                .Select(block => DocPage.Comment().Replace(block.Commands, ""))
        );

        // Options, each with at most one value, may stand before the command.
        string[] missing =
        [
            .. Names(LoomCommandLine.Build(context, [DemoCommand.Create(context)]))
                .Where(name => !Regex.IsMatch(run, $@"\bloom( -\S+( [^-\s]\S*)?)* {name}(?![\w-])")),
        ];
        Assert.That(missing, Is.Empty, "Show each of these in a ```sh block: " + string.Join(", ", missing));
    }

    [TestCase("```bash\nls\n```", "no test sees this block")]
    [TestCase("```\nloom status\n```", "no test sees this block")]
    [TestCase("```sh\nloom serve …\n```", "cannot run as written")]
    [TestCase("```sh\napt-get install jq\n```", "cannot run as written")]
    [TestCase("<!-- not run -->\n```sh\nls\n```", "the mark 'not run'")]
    [TestCase("<!-- output: below -->\n```sh\nls\n```", "the mark 'output: below'")]
    [TestCase("<!-- output: a -->\n\n```sh\nls\n```", "directly above")]
    [TestCase("<!-- background -->\n```sh\nls\n```", "nothing shows")]
    public void A_block_that_would_not_be_checked_is_a_fault(string text, string fault) =>
        Assert.That(new DocPage("wrong.md", text).Faults, Has.One.Contains(fault));

    [Test]
    public void A_block_in_a_list_is_found_with_its_marks()
    {
        DocPage page = new("list.md", "1. Step\n\n   <!-- exit: 3 -->\n   ```sh\n   a \\\n     b\n   ```\n");
        ShellBlock block = page.Blocks.Single();
        Assert.That((block.Line, block.Commands, block.ExitCode), Is.EqualTo((4, "a \\\n  b\n", 3)));
    }

    /// <summary>Such as "put" and "member add".</summary>
    private static IEnumerable<string> Names(Command parent) =>
        parent
            .Subcommands.Where(command => !command.Hidden)
            .SelectMany(command =>
                Names(command).Select(name => $"{command.Name} {name}").DefaultIfEmpty(command.Name)
            );
}
