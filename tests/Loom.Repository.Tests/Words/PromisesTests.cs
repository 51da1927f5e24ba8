using System.Text.RegularExpressions;
using Loom.TestSupport;

namespace Loom.Repository.Tests.Words;

/// <summary>Each promise of promises.md and each rule of protocol.md names its tests, and these exist.</summary>
public sealed partial class PromisesTests
{
    private static readonly string Page = Read("docs/contribute/promises.md");
    private static readonly string Protocol = Read("docs/contribute/protocol.md");

    private static readonly ILookup<string?, string> Sources = WordsTests
        .Files("tests", "*Tests.cs")
        .ToLookup(Path.GetFileNameWithoutExtension);

    [TestCase("README.md", "Why you can trust it")]
    [TestCase("docs/contribute/architecture.md", "What Loom promises")]
    [TestCase("SECURITY.md", "What Loom promises")]
    public void Each_sentence_has_a_row_with_a_test(string file, string heading)
    {
        string section = Read(file).Split($"\n## {heading}\n")[1].Split("\n## ")[0];
        string[] sentences =
        [
            .. section
                .Split('\n')
                .Where(line => line.StartsWith("- ", StringComparison.Ordinal))
                .SelectMany(line => SentenceEnd().Split(line[2..].Replace("**", "", StringComparison.Ordinal)))
                // One or two words are a heading.
                .Where(sentence =>
                    sentence.Count(' ') > 1 && !sentence.Contains("promises.md", StringComparison.Ordinal)
                ),
        ];
        Assert.That(sentences, Is.Not.Empty);
        Assert.That(
            sentences.Where(sentence => !Page.Contains($"| {sentence} | `", StringComparison.Ordinal)),
            Is.Empty
        );
    }

    [TestCase("docs/contribute/promises.md")]
    [TestCase("docs/contribute/protocol.md")]
    [TestCase("docs/contribute/limits.md")]
    public void Each_named_test_exists(string page)
    {
        IEnumerable<string> missing = TestName()
            .Matches(Read(page))
            .Where(name =>
                !Sources[name.Groups["class"].Value]
                    .Any(file =>
                        name.Groups["method"] is not { Success: true } method
                        || Read(file).Contains($" {method.Value}(", StringComparison.Ordinal)
                    )
            )
            .Select(name => name.Value);
        Assert.That(missing, Is.Empty);
    }

    [Test]
    public void Each_limit_has_a_test_of_its_attack_and_one_of_its_honest_load()
    {
        string[] rows = [.. Read("docs/contribute/limits.md").Split('\n').Where(line => line.StartsWith('|')).Skip(2)];
        Assert.That(rows, Is.Not.Empty);
        Assert.That(rows.Where(row => row.Split('|').Distinct().Count(TestName().IsMatch) != 2), Is.Empty);
    }

    /// <summary>A test may move to the full tier only while another one checks its promise before each change.</summary>
    [Test]
    public void Each_promise_has_a_test_outside_the_full_tier()
    {
        IEnumerable<string> onlyInFullTier =
            from row in Page.Split('\n')
            where row.StartsWith('|') && TestName().IsMatch(row) && TestName().Matches(row).All(IsInFullTier)
            select row.Split('|')[1].Trim();

        // Only the full tier downloads Helm.
        Assert.That(onlyInFullTier, Is.EqualTo(["The Helm chart starts with checked certificates between members."]));
    }

    /// <summary>The simulator's own tests compare mutations.txt with the sources.</summary>
    [Test]
    public void The_protocol_names_exactly_the_mutations_that_exist()
    {
        IEnumerable<string> existing = Read("tests/Loom.Simulation/mutations.txt")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Where(line => !line.StartsWith('#'))
            .Select(line => line.Split(" |")[0]);
        Assert.That(MutationName().Matches(Protocol).Select(name => name.Groups[1].Value), Is.EquivalentTo(existing));
    }

    [Test]
    public void Each_transcript_that_the_protocol_names_exists()
    {
        string[] named = [.. TranscriptName().Matches(Protocol).Select(name => name.Groups[1].Value).Distinct()];
        Assert.That(named, Is.Not.Empty);
        Assert.That(named.Except(WordsTests.Files("tests", "*.txt").Select(Path.GetFileName)), Is.Empty);
    }

    [Test]
    public void Each_rule_says_what_fails_without_it_and_what_checks_it()
    {
        string[] rules = Protocol.Split("\n### ")[1..];
        Assert.That(rules, Is.Not.Empty);
        IEnumerable<string> lacking = rules
            .Where(rule => !Has(rule, "Without it:") || !Has(rule, "Checked by:"))
            .Select(rule => rule.Split('\n')[0]);
        Assert.That(lacking, Is.Empty);

        static bool Has(string rule, string mark) => rule.Contains($"\n**{mark}**", StringComparison.Ordinal);
    }

    /// <summary>Returns whether the named test, or its class, has the attribute of the full tier.</summary>
    private static bool IsInFullTier(Match name)
    {
        const string Attribute = @"\[Category\(Tier\.Full\)\]";
        string onMethod = $@"    {Attribute}\n(    \[.*\n)*    public .* {name.Groups["method"]}\(";
        return Sources[name.Groups["class"].Value]
            .Any(file => Regex.IsMatch(Read(file), $@"\n({Attribute}|{onMethod})"));
    }

    private static string Read(string file) => File.ReadAllText(Path.Combine(TestRun.Repository, file));

    [GeneratedRegex(@"(?<=\.) ")]
    private static partial Regex SentenceEnd();

    [GeneratedRegex(@"`(?<class>\w+Tests)(\.(?<method>\w+))?`")]
    private static partial Regex TestName();

    [GeneratedRegex(@"`([A-Z]\d*(-[a-z]+)+)`")]
    private static partial Regex MutationName();

    [GeneratedRegex(@"`([a-z][\w-]*\.txt)`")]
    private static partial Regex TranscriptName();
}
