using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>The JSON output of <c>loom doctor</c>.</summary>
internal sealed record DoctorOutput(
    string Result,
    string Summary,
    IEnumerable<FindingOutput> Findings,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] JsonElement? Facts
) : IJsonOutput;

/// <summary>One finding in the JSON output of <c>loom doctor</c>.</summary>
internal sealed record FindingOutput(
    string Code,
    string Severity,
    IEnumerable<string> Members,
    string Title,
    string Seen,
    string Fix
);
