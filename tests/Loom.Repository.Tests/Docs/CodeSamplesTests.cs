using System.Text.RegularExpressions;
using Loom.Repository.Tests.Words;
using Loom.TestSupport;

namespace Loom.Repository.Tests.Docs;

/// <summary>
/// A C# sample that no compiler reads soon goes stale. So a page only repeats lines that a test or a sample project
/// compiles and runs. CONTRIBUTING.md describes the marks, under "C# in pages".
/// </summary>
public sealed partial class CodeSamplesTests
{
    private static readonly Sample[] InSources =
    [
        .. WordsTests.Files("tests", "*.cs").SelectMany(file => Find(file, MarkedLines())),
        .. WordsTests.Files("samples", "*.cs").SelectMany(file => Find(file, MarkedLines())),
    ];

    private static readonly Sample[] InPages =
    [
        .. WordsTests.Files("docs", "*.md").Prepend("README.md").SelectMany(file => Find(file, MarkedBlock())),
    ];

    [Test]
    public void Each_sample_of_a_page_repeats_marked_lines_of_the_sources()
    {
        Assert.That(InPages, Is.Not.Empty);
        Assert.That(Unmatched(InPages, InSources), Is.Empty);
    }

    /// <summary>This also fails if a page keeps a sample and loses its mark, which would leave it unchecked.</summary>
    [Test]
    public void Each_marked_part_of_the_sources_is_on_a_page() => Assert.That(Unmatched(InSources, InPages), Is.Empty);

    [TestCase("docs/embed/records.md")]
    [TestCase("docs/embed/queries.md")]
    [TestCase("docs/embed/ef-core.md")]
    [TestCase("docs/embed/ef-core-move.md")]
    [TestCase("docs/embed/ef-core-model.md")]
    [TestCase("docs/embed/maps-for-ef-users.md")]
    [TestCase("docs/embed/indexes.md")]
    [TestCase("docs/embed/transactions.md")]
    [TestCase("docs/embed/changing-types.md")]
    [TestCase("docs/reference/records.md")]
    public void Each_block_of_code_on_a_page_about_records_is_a_sample(string page)
    {
        int blocks = File.ReadAllText(Path.Combine(TestRun.Repository, page)).Split("```csharp").Length - 1;
        Assert.That(InPages.Count(sample => sample.File == page), Is.EqualTo(blocks));
    }

    private static IEnumerable<string> Unmatched(Sample[] samples, Sample[] others) =>
        samples
            .Where(sample => !others.Any(other => other.Name == sample.Name && other.Code == sample.Code))
            .Select(sample => $"{sample.File}: {sample.Name}");

    private static IEnumerable<Sample> Find(string file, Regex marked) =>
        marked
            .Matches(File.ReadAllText(Path.Combine(TestRun.Repository, file)))
            .Select(match => new Sample(file, match.Groups["name"].Value, Normalize(match.Groups["code"].Value)));

    /// <summary>Drops indentation, empty lines, and the comment in which a page names the usings of a sample.</summary>
    private static string Normalize(string code)
    {
        string[] lines = code.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        return string.Join('\n', lines.Where(line => !line.StartsWith("// using ", StringComparison.Ordinal)));
    }

    [GeneratedRegex(@"// sample: (?<name>[\w-]+)\n(?<code>.*?)// end\n", RegexOptions.Singleline)]
    private static partial Regex MarkedLines();

    [GeneratedRegex(@"<!-- sample: (?<name>[\w-]+) -->\n```csharp\n(?<code>.*?)```", RegexOptions.Singleline)]
    private static partial Regex MarkedBlock();

    private sealed record Sample(string File, string Name, string Code);
}
