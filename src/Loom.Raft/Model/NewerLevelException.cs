namespace Loom.Raft.Model;

/// <summary>
/// The inner exception that marks a configuration as unreadable because its feature level is too new for this process,
/// and not because it is damaged.
/// </summary>
internal sealed class NewerLevelException() : Exception("The feature level is too high.");
