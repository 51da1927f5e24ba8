namespace Loom.Server.Cli.Shell;

/// <summary>What <c>loom explain</c> says about one error, finding or exit code.</summary>
internal sealed record Explanation(string Code, string Title, string Cause, string Fix) : IJsonOutput;
