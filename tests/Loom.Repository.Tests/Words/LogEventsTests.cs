using System.Text.RegularExpressions;
using Loom.TestSupport;

namespace Loom.Repository.Tests.Words;

/// <summary>Goal: users can filter the log by ids, and docs/reference/logging.md tells them what each one means.</summary>
public sealed partial class LogEventsTests
{
    private static readonly (string File, string Text)[] Sources =
    [
        .. WordsTests
            .Files("src", "*.cs")
            .Select(file => (file, File.ReadAllText(Path.Combine(TestRun.Repository, file)))),
    ];

    [Test]
    public void Every_line_of_the_log_has_an_event_id()
    {
        IEnumerable<string> without =
            from source in Sources
            from call in Call().Matches(source.Text)
            where !call.Groups["name"].Success
            select $"{source.File}:{source.Text.AsSpan(0, call.Index).Count('\n') + 1}";

        Assert.That(without, Is.Empty, "add an id to the table of the project, such as StoreEvents, and pass it first");
    }

    [Test]
    public void The_page_has_each_event_with_its_id_and_level()
    {
        Match[] generated = [.. Sources.SelectMany(source => Generated().Matches(source.Text))];
        Dictionary<string, string> ids = Sources
            .SelectMany(source => Definition().Matches(source.Text))
            .Concat(generated)
            .ToDictionary(match => match.Groups["name"].Value, match => match.Groups["id"].Value);
        IEnumerable<string> written =
            from call in Sources.SelectMany(source => Call().Matches(source.Text)).Concat(generated)
            where call.Groups["name"].Success
            select $"| {ids[call.Groups["name"].Value]} | {call.Groups["name"]} | {call.Groups["level"]} |";
        string page = File.ReadAllText(Path.Combine(TestRun.Repository, "docs", "reference", "logging.md"));

        Assert.That(ids.Values, Is.Not.Empty.And.Unique);
        Assert.That(Row().Matches(page).Select(row => row.Value), Is.EquivalentTo(written.Distinct()));
    }

    [GeneratedRegex(@"\.Log(?<level>Trace|Debug|Information|Warning|Error|Critical)\(\s*(\w+Events\.(?<name>\w+))?")]
    private static partial Regex Call();

    [GeneratedRegex(@"EventId (?<name>\w+) = new\(\s*(?<id>\d+),")]
    private static partial Regex Definition();

    [GeneratedRegex(@"\[LoggerMessage\(\s*(?<id>\d+),\s*LogLevel\.(?<level>\w+),[\s\S]*?partial void (?<name>\w+)")]
    private static partial Regex Generated();

    [GeneratedRegex(@"^\| \d+ \| \w+ \| \w+ \|", RegexOptions.Multiline)]
    private static partial Regex Row();
}
