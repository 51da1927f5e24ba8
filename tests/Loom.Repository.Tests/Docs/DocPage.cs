using System.Globalization;
using System.Text.RegularExpressions;
using Loom.Repository.Tests.Words;
using Loom.TestSupport;

namespace Loom.Repository.Tests.Docs;

/// <summary>The shell blocks of a page, and what its marks say about them (CONTRIBUTING.md, Commands in pages).</summary>
internal sealed partial class DocPage
{
    private readonly List<ShellBlock> blocks = [];
    private readonly List<string> faults = [];

    public DocPage(string file, string text)
    {
        File = file;
        Match setup = SetupMark().Match(text);
        Setup = setup.Success ? setup.Groups["name"].Value : "node";
        Match all = AllTestedMark().Match(text);
        Match[] fences = Fence().Matches(text).ToArray();
        for (int i = 0; i < fences.Length; i++)
        {
            Match fence = fences[i];
            int line = text.AsSpan(0, fence.Groups["indent"].Index).Count('\n') + 1;
            string language = fence.Groups["language"].Value;
            if (language == "sh")
            {
                ShellBlock block = new(line, Body(fence)) { TestedBy = all.Success ? all.Groups["name"].Value : null };
                foreach (Capture mark in fence.Groups["mark"].Captures)
                {
                    block = With(block, mark.Value, fences.ElementAtOrDefault(i + 1));
                }

                Add(block);
            }
            else if (language is "bash" or "shell" or "console" || (language == "" && Command().IsMatch(Body(fence))))
            {
                Fault(line, "no test sees this block. Begin commands with ```sh, and output with ```text");
            }
        }

        foreach (Match mark in LooseMark().Matches(text))
        {
            Fault(text.AsSpan(0, mark.Index).Count('\n') + 1, "this mark must stand directly above a ```sh block");
        }
    }

    /// <summary>Its path in the repository.</summary>
    public string File { get; }

    /// <summary>What runs before the first block: the function <c>setup_NAME</c> of setups.sh.</summary>
    public string Setup { get; }

    public IReadOnlyList<ShellBlock> Blocks => blocks;

    /// <summary>Marks and blocks that cannot be understood, each with its place.</summary>
    public IReadOnlyList<string> Faults => faults;

    /// <summary>README.md and all pages in docs.</summary>
    public static IEnumerable<DocPage> All() => WordsTests.Files("docs", "*.md").Prepend("README.md").Select(Read);

    public static DocPage Read(string file) =>
        new(file, System.IO.File.ReadAllText(Path.Combine(TestRun.Repository, file)));

    private static string Body(Match fence) =>
        Regex.Replace(fence.Groups["body"].Value, "^" + fence.Groups["indent"].Value, "", RegexOptions.Multiline);

    private ShellBlock With(ShellBlock block, string mark, Match? next)
    {
        switch (mark.Split(": ", 2))
        {
            case ["before", string command]:
                return block with { Before = [.. block.Before, command] };
            case ["after", string command]:
                return block with { After = [.. block.After, command] };
            case ["output", "below"] when next?.Groups["language"].Value == "text":
                return block with { WholeOutput = Body(next) };
            case ["output", string text and not "below"]:
                return block with { Output = [.. block.Output, text] };
            case ["exit", string text] when int.TryParse(text, CultureInfo.InvariantCulture, out int code):
                return block with { ExitCode = code };
            case ["background"]:
                return block with { IsBackground = true };
            case ["tested by", string name]:
                return block with { TestedBy = name };
            case ["not run", string reason]:
                return block with { NotRun = reason };
            case ["setup" or "all blocks tested by", _]:
                return block;
            default:
                Fault(block.Line, $"the mark '{mark}' is unknown, or lacks what it needs");
                return block;
        }
    }

    private void Add(ShellBlock block)
    {
        if (block is { IsBackground: true, Output.Count: 0, After.Count: 0 })
        {
            Fault(block.Line, "nothing shows that this background block works. Add a mark 'output' or 'after'");
        }

        if (block.IsForRunner && Placeholder().IsMatch(Comment().Replace(block.Commands, "")))
        {
            Fault(block.Line, "this block cannot run as written. Write it out, or mark it 'tested by' or 'not run'");
        }

        blocks.Add(block);
    }

    private void Fault(int line, string text) => faults.Add($"{File}:{line}: {text}");

    /// <summary>What a shell would not run.</summary>
    [GeneratedRegex(@"(^|\s)#.*", RegexOptions.Multiline)]
    internal static partial Regex Comment();

    [GeneratedRegex(
        @"(^ *<!-- (?<mark>[^\n]*?) -->\n)*^(?<indent> *)```(?<language>[^\n]*)\n(?<body>.*?)^ *```$",
        RegexOptions.Multiline | RegexOptions.Singleline
    )]
    private static partial Regex Fence();

    [GeneratedRegex(@"^<!-- setup: (?<name>.*) -->$", RegexOptions.Multiline)]
    private static partial Regex SetupMark();

    [GeneratedRegex(@"^<!-- all blocks tested by: (?<name>.*) -->$", RegexOptions.Multiline)]
    private static partial Regex AllTestedMark();

    [GeneratedRegex(
        @"^ *<!-- (before|after|output|exit|background|tested by|not run)\b.*\n(?! *(<!--|```sh$))",
        RegexOptions.Multiline
    )]
    private static partial Regex LooseMark();

    [GeneratedRegex(@"\A(\$ )?(loom|etcdctl|curl|dotnet) ")]
    private static partial Regex Command();

    /// <summary>Gaps for the reader to fill, and commands that would change the machine of the test.</summary>
    [GeneratedRegex(@"…|^(\$|sudo|apt|apt-get|dpkg|systemctl|docker|podman) ", RegexOptions.Multiline)]
    private static partial Regex Placeholder();
}
