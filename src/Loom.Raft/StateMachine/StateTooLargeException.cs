namespace Loom.Raft;

/// <summary>
/// A state machine refuses a snapshot, because it would not fit into the memory of this process even alone (rule S13).
/// Nothing was changed. The message names the memory that is needed.
/// </summary>
internal sealed class StateTooLargeException(string message) : Exception(message);
