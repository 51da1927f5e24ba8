using System.Text.RegularExpressions;
using Loom.TestSupport;

namespace Loom.Repository.Tests;

/// <summary>Goal: a new test of the typed layer runs on each kind of store, unless its author has decided otherwise.</summary>
internal sealed partial class SuiteTests
{
    private const string Mark = "[Needs(Need.OwnStore)]";

    [Test]
    public void A_test_that_opens_its_own_store_says_so([Values("Loom.Core.Tests", "Loom.Jobs.Tests")] string project)
    {
        string folder = Path.Combine(TestRun.Repository, "tests", project);
        IEnumerable<string> unmarked =
            from file in Directory.EnumerateFiles(folder, "*.cs", SearchOption.AllDirectories)
            let source = File.ReadAllText(file)
            where !source.Contains('\n' + Mark, StringComparison.Ordinal)
            from test in TestMethod().Matches(source)
            where OwnStore().IsMatch(test.Value) && !test.Value.Contains(Mark, StringComparison.Ordinal)
            select $"{Path.GetFileName(file)}: {test.Groups["name"]}";

        Assert.That(unmarked, Is.Empty, $"Use [OnEachStore] and SuiteStore, or put {Mark} on the test or its class.");
    }

    [GeneratedRegex(
        @"^    \[Test.*?^    public [\w ]+ (?<name>\w+)\(.*?(?=\n\n    \S|\n\})",
        RegexOptions.Multiline | RegexOptions.Singleline
    )]
    private static partial Regex TestMethod();

    [GeneratedRegex(@"ImmediateNode\.OpenStore|LoomStore\.OpenAsync|\bLoomTest(Store|Cluster)\b")]
    private static partial Regex OwnStore();
}
