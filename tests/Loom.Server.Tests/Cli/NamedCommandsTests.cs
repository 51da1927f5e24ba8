using System.CommandLine;
using System.Text.RegularExpressions;
using Loom.Server.Cli;
using Loom.Server.Configuration;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Each command that a message or a page names exists, with each option that stands behind it.</summary>
[TestFixture]
internal sealed partial class NamedCommandsTests
{
    private static readonly RootCommand Root = Build();

    [Test]
    public void Messages_name_only_commands_that_exist() =>
        Assert.That(
            from file in Directory.EnumerateFiles(
                Path.Combine(TestRun.Repository, "src"),
                "*.cs",
                SearchOption.AllDirectories
            )
            from line in File.ReadLines(file)
            where
                line.Contains('"', StringComparison.Ordinal)
                && !line.TrimStart().StartsWith("//", StringComparison.Ordinal)
            from fault in FaultsOf(line, mayNameGroup: false)
            select $"{Path.GetFileName(file)}: {fault}",
            Is.Empty
        );

    [Test]
    public void Pages_name_only_commands_that_exist() =>
        Assert.That(
            from file in Directory
                .EnumerateFiles(Path.Combine(TestRun.Repository, "docs"), "*.md", SearchOption.AllDirectories)
                .Append(Path.Combine(TestRun.Repository, "README.md"))
            from line in File.ReadLines(file)
            from fault in FaultsOf(line, mayNameGroup: true)
            select $"{Path.GetFileName(file)}: {fault}",
            Is.Empty
        );

    [Test]
    public void No_option_of_a_command_hides_one_that_all_commands_have()
    {
        Assert.That(Hiding(Root, []), Is.Empty);

        static IEnumerable<string> Hiding(Command command, string[] inherited)
        {
            string[] passed = [.. inherited, .. command.Options.Where(one => one.Recursive).Select(one => one.Name)];
            IEnumerable<string> names = command.Options.Select(one => one.Name).Concat(inherited);
            return names
                .CountBy(name => name)
                .Where(name => name.Value > 1)
                .Select(name => $"{command.Name} {name.Key}")
                .Concat(command.Subcommands.SelectMany(below => Hiding(below, passed)));
        }
    }

    [TestCase("run: loom transfer-leadership NAME")]
    [TestCase("take one with: loom backup FILE")]
    [TestCase("run: loom backup sve FILE")]
    [TestCase("see loom status --members")]
    [TestCase("`loom serve --name a --data-dri x`")]
    public void A_wrong_command_is_found(string text) =>
        Assert.That(FaultsOf(text, mayNameGroup: false), Has.Exactly(1).Items);

    private static IEnumerable<string> FaultsOf(string text, bool mayNameGroup) =>
        from named in Named().Matches(text)
        let words = named.Groups[1].Value.Split(' ')
        let before = text[..named.Index]
        // A sentence may speak of the program, and a thread or a hash may have its name.
        where Root.Subcommands.Any(command => command.Name == words[0]) || BeforeCommand().IsMatch(before)
        where !Exists(words, mayNameGroup || before.EndsWith('"'))
        select named.Value;

    private static bool Exists(string[] words, bool mayNameGroup)
    {
        if (words[0] == "help")
        {
            return true;
        }

        Command command = Root;
        int used = 0;
        while (
            used < words.Length
            && command.Subcommands.FirstOrDefault(c => c.Name == words[used] || c.Aliases.Contains(words[used]))
                is { } next
        )
        {
            (command, used) = (next, used + 1);
        }

        IEnumerable<string> known =
            command.Name == "serve"
                ? ["--help", "--check", .. SettingTable.All.Select(setting => "--" + setting.Name)]
                : command.Options.Concat(Root.Options).SelectMany(option => option.Aliases.Append(option.Name));
        string[] rest = [.. words.Skip(used).TakeWhile(word => word != "--")];
        bool isWhole =
            command is not { Subcommands.Count: > 0, Action: null }
            || (command != Root && rest is [] or ["--help"] && (mayNameGroup || rest is [_]));
        return isWhole
            && rest.Where(word => word.StartsWith("--", StringComparison.Ordinal))
                .All(word => known.Contains(word.Split('=')[0]));
    }

    private static RootCommand Build()
    {
        CommandContext context = new()
        {
            Input = Stream.Null,
            Output = TextWriter.Null,
            Error = TextWriter.Null,
            Environment = new Dictionary<string, string>(),
        };
        return LoomCommandLine.Build(context, [DemoCommand.Create(context)]);
    }

    [GeneratedRegex(@"(`|\$ |\b(with|run|use|see|try): |\b(with|see) )$", RegexOptions.IgnoreCase)]
    private static partial Regex BeforeCommand();

    // The words after "loom", up to the end of the clause or of the shell's command.
    [GeneratedRegex(@"(?<![\w./@-])loom (?!loom )([a-z][\w-]*(?: (?!loom )(?:[\w/=@{}$-]|[.:,](?=\w|/))+)*)")]
    private static partial Regex Named();
}
