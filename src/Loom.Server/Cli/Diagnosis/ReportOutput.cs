using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Diagnosis;

internal sealed record ReportOutput(string File, IEnumerable<string> Contents, IEnumerable<string> Missing)
    : IJsonOutput;
