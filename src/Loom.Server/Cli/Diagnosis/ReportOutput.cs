using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>The JSON output of <c>loom debug collect</c>.</summary>
internal sealed record ReportOutput(string File, IEnumerable<string> Contents, IEnumerable<string> Missing)
    : IJsonOutput;
