namespace Loom.Server.Cli.Shell;

internal sealed record Explanation(string Code, string Title, string Cause, string Fix) : IJsonOutput;
