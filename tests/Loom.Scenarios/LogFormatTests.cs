using System.Text.Json.Nodes;
using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>A log line says on which day it was written, in the form that <c>loom revert --at</c> takes.</summary>
[Category(Tier.Slow)]
public sealed class LogFormatTests
{
    private const string Time = @"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z";

    [Test]
    public async Task A_line_begins_with_its_date() =>
        Assert.That(await LineOfTheEngineAsync("console"), Does.Match(Time + " "));

    [Test]
    public async Task A_line_of_JSON_has_its_date_and_its_event()
    {
        JsonNode line = JsonNode.Parse(await LineOfTheEngineAsync("json"))!;

        Assert.That((string?)line["Timestamp"], Does.Match(Time + "$"));
        Assert.That((int?)line["EventId"], Is.Positive);
    }

    private static async Task<string> LineOfTheEngineAsync(string format)
    {
        using ProcessCluster cluster = await Clusters.OneAsync(["--log-format", format, "--log-level", "info"]);
        MemberProcess node = cluster.Members[0];
        await Wait.UntilAsync(() => node.Lines.Any(IsOfTheEngine), () => cluster.Outputs());
        return node.Lines.First(IsOfTheEngine);
    }

    private static bool IsOfTheEngine(string line) => line.Contains("Loom.Raft", StringComparison.Ordinal);
}
