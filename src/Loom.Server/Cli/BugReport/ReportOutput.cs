using Loom.Server.Cli.Output;

namespace Loom.Server.Cli.BugReport;

internal sealed record ReportOutput(string File, IEnumerable<string> Contents, IEnumerable<string> Missing)
    : IJsonOutput;
