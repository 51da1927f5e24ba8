namespace Loom.Server.Cli.Import;

/// <summary>
/// Thrown when a later run of <c>loom import</c> has taken over. The cluster accepts no more steps of this run.
/// </summary>
internal sealed class TakenOverException() : Exception("a later run of loom import has taken over");
