using Loom.Server.Cli.Output;

namespace Loom.Server.Cli.Manual;

internal sealed record Explanation(string Code, string Title, string Cause, string Fix) : IJsonOutput;

internal sealed record ExplanationListOutput(IEnumerable<Explanation> Errors) : IJsonOutput;
