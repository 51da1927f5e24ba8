using System.Text.RegularExpressions;
using Loom.Repository.Tests.Words;
using Loom.TestSupport;

namespace Loom.Repository.Tests;

/// <summary>Goal: the areas of <c>.ci/run</c> together have each check of the full tier, so a new one cannot be left out.</summary>
internal sealed partial class AreasTests
{
    private static readonly string[][] Rows =
    [
        .. from line in Read(".ci/areas").Split('\n')
        where line.Length > 0 && line[0] != '#'
        select line.Split(' ', StringSplitOptions.RemoveEmptyEntries),
    ];

    private static readonly string[] TestClasses =
    [
        .. from file in WordsTests.Files("tests", "*Tests.cs")
        select $"{Namespace().Match(Read(file)).Groups["name"]}.{Path.GetFileNameWithoutExtension(file)}",
    ];

    [Test]
    public void Each_test_class_is_in_an_area() =>
        Assert.That(
            TestClasses.Where(testClass => !Listed("tests").Any(name => Selects(name, testClass))),
            Is.Empty,
            "Add the class, or its namespace, to an area in .ci/areas."
        );

    [Test]
    public void Each_name_in_an_area_selects_a_test_class() =>
        Assert.That(Listed("tests").Where(name => !TestClasses.Any(testClass => Selects(name, testClass))), Is.Empty);

    [Test]
    public void The_areas_have_exactly_the_stages_that_exist()
    {
        // .ci/run adds these itself.
        string[] common = ["lock", "install", "programs", "build", "lint", "quick-tests", "slow-tests"];
        IEnumerable<string> existing = Stage().Matches(Read(".ci/run")).Select(stage => stage.Groups["name"].Value);

        Assert.That(Listed("stages").Union(common), Is.EquivalentTo(existing));
    }

    [Test]
    public void The_page_for_contributors_says_when_to_run_each_area()
    {
        string page = Read("CONTRIBUTING.md");
        Assert.That(
            Rows.Select(row => row[0]).Where(area => !page.Contains($"| `.ci/run {area}` |", StringComparison.Ordinal)),
            Is.Empty
        );
    }

    /// <summary>Only the full tier applies this patch, so it could go stale until the day of a release.</summary>
    [Test]
    public void The_patch_of_the_upgrade_finds_the_lines_that_it_changes()
    {
        string[] patches = Read(".ci/next-rule.patch").Split("\n+++ b/")[1..];
        Assert.That(patches, Is.Not.Empty);
        foreach (string[] lines in patches.Select(patch => patch.Split("\ndiff ")[0].Split('\n')))
        {
            IEnumerable<string> old = lines.Where(line => line is [' ' or '-', ..]).Select(line => line[1..]);
            Assert.That(Read(lines[0]).Split('\n'), Is.SupersetOf(old), lines[0]);
        }
    }

    private static IEnumerable<string> Listed(string kind) =>
        Rows.Where(row => row[1] == kind).SelectMany(row => row[2..]);

    private static bool Selects(string name, string testClass) =>
        $"{testClass}.".StartsWith($"{name}.", StringComparison.Ordinal);

    private static string Read(string file) => File.ReadAllText(Path.Combine(TestRun.Repository, file));

    [GeneratedRegex(@"^namespace (?<name>[\w.]+);", RegexOptions.Multiline)]
    private static partial Regex Namespace();

    [GeneratedRegex(@"^    (stage|background) (?<name>[a-z-]+)", RegexOptions.Multiline)]
    private static partial Regex Stage();
}
