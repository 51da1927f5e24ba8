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
/// cref="Story"/>). The test applies the code fixes. Where there are none, "by hand" is what the messages say to write,
/// and each line of "advice" quotes the part of a message that it follows.
/// </remarks>
internal sealed class PatternTests
{
    private static IEnumerable<string> Patterns =>
        new DirectoryInfo(Folder()).GetFiles().Select(file => file.Name).Order();

    [TestCaseSource(nameof(Patterns))]
    public async Task A_habit_is_right_or_the_compiler_leads_to_what_is(string file)
    {
        Dictionary<string, string> sections = SectionsOf(file);
        string helpers = sections.GetValueOrDefault("helpers", "");
        Snippet habit = Snippet.Of(sections["habit"], otherFile: helpers);
        Assert.That(await habit.FindingsAsync(), Is.EqualTo(sections.GetValueOrDefault("findings", "")));
        string messages = string.Concat(await habit.AnalyzeAsync());
        Assert.That(sections.ContainsKey("advice"), Is.EqualTo(sections.ContainsKey("by hand")));
        foreach (string advice in sections.GetValueOrDefault("advice", "").Split('\n'))
        {
            Assert.That(messages, Does.Contain(advice));
        }

        Snippet right = sections.TryGetValue("by hand", out string? rewritten)
            ? Snippet.Of(rewritten, otherFile: helpers)
            : await habit.FixAllAsync();

        await TestContext.Out.WriteLineAsync(await right.BodyAsync());
        Assert.That(await right.AnalyzeAsync(), Is.Empty);
        await Story.CheckAsync(right, sections["stories"].Split('\n'));
    }

    [Test]
    public void The_advice_of_each_rule_runs_without_a_fault_at_a_failure_and_at_a_cancel()
    {
        IEnumerable<string> covered =
            from sections in Patterns.Select(SectionsOf)
            let stories = sections["stories"].Split('\n')
            where stories.Any(one => !Has(one, "refuse") && !Has(one, "cancel"))
            where stories.Any(one => Has(one, "refuse")) && stories.Any(one => Has(one, "cancel"))
            from finding in sections.GetValueOrDefault("findings", "").Split(", ")
            select $"LOOMJOB{finding.Split(' ')[^1].PadLeft(3, '0')}";

        Assert.That(new WorkflowAnalyzer().SupportedDiagnostics.Select(rule => rule.Id).Except(covered), Is.Empty);

        static bool Has(string story, string verb) => story.Split(" => ")[0].Contains(verb, StringComparison.Ordinal);
    }

    private static Dictionary<string, string> SectionsOf(string file) =>
        File.ReadAllText(Path.Combine(Folder(), file))
            .ReplaceLineEndings("\n")
            .Split("\n--- ")
            .Skip(1)
            .Select(one => one.Split('\n', 2))
            .ToDictionary(one => one[0], one => one[1].Trim());

    private static string Folder([CallerFilePath] string source = "") =>
        Path.Combine(Path.GetDirectoryName(source)!, "Patterns");
}
