namespace Loom.Raft.Model;

/// <summary>
/// A configuration together with the index of the log entry that holds it (rule E4). The initial configuration has
/// index 0, because no entry holds it.
/// </summary>
internal readonly record struct ConfigurationAt(long Index, Configuration Configuration);
