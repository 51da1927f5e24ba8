using System.Text.RegularExpressions;
using Loom.TestSupport;

namespace Loom.Server.Tests.Words;

/// <summary>docs/contribute/promises.md names a test for each sentence that promises something.</summary>
public sealed partial class PromisesTests
{
    private static readonly string Page = Read("docs/contribute/promises.md");

    [TestCase("README.md", "Guarantees")]
    [TestCase("docs/contribute/architecture.md", "What Loom promises")]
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

    [Test]
    public void Each_named_test_exists()
    {
        ILookup<string?, string> sources = WordsTests
            .Files("tests", "*Tests.cs")
            .ToLookup(Path.GetFileNameWithoutExtension);
        IEnumerable<string> missing = TestName()
            .Matches(Page)
            .Where(name =>
                !sources[name.Groups[1].Value]
                    .Any(file => Read(file).Contains($" {name.Groups[2].Value}(", StringComparison.Ordinal))
            )
            .Select(name => name.Value);
        Assert.That(missing, Is.Empty);
    }

    private static string Read(string file) => File.ReadAllText(Path.Combine(TestRun.Repository, file));

    [GeneratedRegex(@"(?<=\.) ")]
    private static partial Regex SentenceEnd();

    [GeneratedRegex(@"`(\w+Tests)\.(\w+)`")]
    private static partial Regex TestName();
}
