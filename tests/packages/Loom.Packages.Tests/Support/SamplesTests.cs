using System.Text.RegularExpressions;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Packages.Tests.Support;

/// <summary>Goal: all code of docs/embed/aspnetcore.md is compiled and run. Method: it stands between marks in these tests.</summary>
internal sealed partial class SamplesTests
{
    [Test]
    public void Each_sample_of_the_page_stands_in_a_test()
    {
        string page = File.ReadAllText(Path.Combine(TestRun.Repository, "docs", "embed", "aspnetcore.md"));
        string sources = string.Concat(
            Directory
                .EnumerateFiles(
                    Path.Combine(TestRun.Repository, "tests", "packages"),
                    "*.cs",
                    SearchOption.AllDirectories
                )
                .Select(File.ReadAllText)
        );

        Assert.That(Code(OnPage(), page), Is.Not.Empty.And.EquivalentTo(Code(InTest(), sources)));
    }

    private static IEnumerable<string> Code(Regex marks, string text) =>
        marks.Matches(text).Select(match => string.Concat(match.Groups[1].Value.Where(one => !char.IsWhiteSpace(one))));

    [GeneratedRegex("```csharp\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex OnPage();

    [GeneratedRegex("// sample\n(.*?)// end\n", RegexOptions.Singleline)]
    private static partial Regex InTest();
}
