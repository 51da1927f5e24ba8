using System.Text.RegularExpressions;
using Loom.TestSupport;

namespace Loom.Repository.Tests.Words;

/// <summary>
/// Messages, help texts and documents name their subjects, and do not speak in codes (CONTRIBUTING.md, Words).
/// </summary>
public sealed partial class WordsTests
{
    /// <summary>Pages for engineers, who have the rules at hand.</summary>
    private static readonly string[] PagesWithRules =
    [
        "docs/contribute/protocol.md",
        "docs/contribute/architecture.md",
        "docs/contribute/reliability.md",
        "docs/contribute/promises.md",
        "docs/contribute/reading-the-core.md",
        "docs/decisions/",
        "src/",
    ];

    [Test]
    public void Messages_and_help_texts_have_none_of_the_words_that_are_never_right()
    {
        List<string> wrong = [];
        foreach (string file in Files("src", "*.cs"))
        {
            string source = File.ReadAllText(Path.Combine(TestRun.Repository, file));
            foreach (Literal literal in StringLiterals.Of(source))
            {
                bool isForEngineers = literal.Statement.Contains("Debug.Assert(", StringComparison.Ordinal);
                wrong.AddRange(Find(file, source, literal.Start, literal.Text, mayNameRules: isForEngineers));
            }
        }

        Assert.That(wrong, Is.Empty, string.Join('\n', wrong));
    }

    [Test]
    public void Documents_have_none_of_the_words_that_are_never_right()
    {
        List<string> wrong = [];
        foreach (string file in Files("", "*.md"))
        {
            string page = File.ReadAllText(Path.Combine(TestRun.Repository, file));
            bool mayNameRules = PagesWithRules.Any(start => file.StartsWith(start, StringComparison.Ordinal));
            wrong.AddRange(Find(file, page, 0, page, mayNameRules));
        }

        Assert.That(wrong, Is.Empty, string.Join('\n', wrong));
    }

    /// <summary>Users read these in their editor, and in the API reference.</summary>
    [Test]
    public void Comments_of_public_members_name_no_rules()
    {
        List<string> wrong = [];
        foreach (string file in Files("src", "*.cs"))
        {
            string source = File.ReadAllText(Path.Combine(TestRun.Repository, file));
            wrong.AddRange(
                PublicComments(source)
                    .SelectMany(comment => Find(file, source, comment.Index, comment.Value, mayNameRules: false))
            );
        }

        Assert.That(wrong, Is.Empty, string.Join('\n', wrong));
    }

    [Test]
    public void Only_the_comments_of_public_members_are_read()
    {
        const string source = """
            /// one
            [Attribute]
            public interface IOpen
            {
                /// two
                void Implicit();

                /// no
                internal void Hidden();
            }

            /// no
            internal class Closed
            {
                /// no
                public void Member() { }
            }
            """;
        Assert.That(PublicComments(source).Select(one => one.Value.Trim()), Is.EqualTo(new[] { "/// one", "/// two" }));
    }

    [Test]
    public void The_reader_finds_all_text_and_nothing_else()
    {
        const string source = """"
            #pragma warning disable X // "no"
            var a = "one \" {{" + '"' + @"two "" \" + $"three {(b ? "four" : c):N0} {{five}}"; /* "no" */
            var d = $$"""
                six { "seven" } {{e[f("eight")]}} nine
                """ + "" + "ten"; // "no"
            """";
        string text = string.Concat(StringLiterals.Of(source).Select(literal => literal.Text));
        string[] words = [.. Regex.Matches(text, "[a-z]+").Select(match => match.Value)];
        Assert.That(
            words,
            Is.EqualTo(new[] { "one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten" })
        );
    }

    private static IEnumerable<Group> PublicComments(string source)
    {
        bool isInPublicType = false;
        foreach (Match line in CommentedLine().Matches(source))
        {
            string access = line.Groups["access"].Value;
            if (line.Groups["indent"].Length == 0 && access.Length > 0)
            {
                isInPublicType = access == "public";
            }

            if (isInPublicType && access is "public" or "" && line.Groups["comment"].Length > 0)
            {
                yield return line.Groups["comment"];
            }
        }
    }

    private static IEnumerable<string> Find(string file, string whole, int start, string text, bool mayNameRules) =>
        NeverRight()
            .Matches(text)
            .Concat(Replaced().Matches(text))
            .Concat(mayNameRules ? [] : RuleCode().Matches(text))
            .Select(match => $"{file}:{whole.AsSpan(0, start + match.Index).Count('\n') + 1}: {match.Value}");

    internal static IEnumerable<string> Files(string folder, string pattern) =>
        Directory
            .EnumerateFiles(Path.Combine(TestRun.Repository, folder), pattern, SearchOption.AllDirectories)
            .Select(file => Path.GetRelativePath(TestRun.Repository, file).Replace('\\', '/'))
            .Where(file => !BuildOutput().IsMatch(file))
            .Order(StringComparer.Ordinal);

    [GeneratedRegex(@"\b(somebody|whoever|nobody|anybody)\b", RegexOptions.IgnoreCase)]
    private static partial Regex NeverRight();

    /// <summary>Words of our own that the field's terms have replaced.</summary>
    [GeneratedRegex(@"\b((?<!-)patience|answerers?|dut(y|ies)|lanes?|judge[sd]?)\b", RegexOptions.IgnoreCase)]
    private static partial Regex Replaced();

    /// <summary>The name of a rule of docs/contribute/protocol.md, such as L9.</summary>
    [GeneratedRegex(@"(?<![\w:./-])[TLEPSRGWAFNDXJI][1-9]\d?\b(?![\w/-]|\.\w)")]
    private static partial Regex RuleCode();

    /// <summary>A line of code, with the XML comment and the attributes above it.</summary>
    [GeneratedRegex(
        @"^(?<comment>( *///.*\n)*)( *\[.*\n)*(?<indent> *)(?<access>public|internal|private)?\b",
        RegexOptions.Multiline
    )]
    private static partial Regex CommentedLine();

    [GeneratedRegex(@"^artifacts/|(^|/)(bin|obj|node_modules)/")]
    private static partial Regex BuildOutput();
}
