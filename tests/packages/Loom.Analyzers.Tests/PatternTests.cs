using System.Runtime.CompilerServices;
using Loom.Analyzers.Tests.Support;
using NUnit.Framework;

namespace Loom.Analyzers.Tests;

/// <summary>
/// Goal: a user who brings the habits of Temporal, Durable Task or Restate, and follows only the compiler, gets a
/// workflow that runs right.
/// </summary>
/// <remarks>
/// Each file in Patterns has the "habit", its "findings" and the "stories" that must come true (see <see
/// cref="Story"/>). The test applies the code fixes. Where there are none, "by hand" is what the messages say to write.
/// </remarks>
internal sealed class PatternTests
{
    private static IEnumerable<string> Patterns =>
        new DirectoryInfo(Folder()).GetFiles().Select(file => file.Name).Order();

    [TestCaseSource(nameof(Patterns))]
    public async Task A_habit_is_right_or_the_compiler_leads_to_what_is(string file)
    {
        Dictionary<string, string> sections = (await File.ReadAllTextAsync(Path.Combine(Folder(), file)))
            .ReplaceLineEndings("\n")
            .Split("\n--- ")
            .Skip(1)
            .Select(one => one.Split('\n', 2))
            .ToDictionary(one => one[0], one => one[1].Trim());
        string helpers = sections.GetValueOrDefault("helpers", "");
        Snippet habit = Snippet.Of(sections["habit"], otherFile: helpers);
        Assert.That(await habit.FindingsAsync(), Is.EqualTo(sections.GetValueOrDefault("findings", "")));

        Snippet right = sections.TryGetValue("by hand", out string? rewritten)
            ? Snippet.Of(rewritten, otherFile: helpers)
            : await habit.FixAllAsync();

        await TestContext.Out.WriteLineAsync(await right.BodyAsync());
        Assert.That(await right.AnalyzeAsync(), Is.Empty);
        await Story.CheckAsync(right, sections["stories"].Split('\n'));
    }

    private static string Folder([CallerFilePath] string source = "") =>
        Path.Combine(Path.GetDirectoryName(source)!, "Patterns");
}
