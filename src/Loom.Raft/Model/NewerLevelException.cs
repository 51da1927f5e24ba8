namespace Loom.Raft.Model;

/// <summary>Tells a configuration of a feature level that this process does not speak from a damaged one.</summary>
internal sealed class NewerLevelException() : Exception("The feature level is too high.");
