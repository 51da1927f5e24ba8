namespace Loom.Server.Cli.Import;

/// <summary>A later run of <c>loom import</c> has taken over. The cluster takes no more steps of this one.</summary>
internal sealed class TakenOverException() : Exception("a later run of loom import has taken over");
