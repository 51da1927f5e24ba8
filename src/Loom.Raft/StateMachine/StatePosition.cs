namespace Loom.Raft;

/// <summary>
/// Says up to which log entry a state reaches, and carries the data that Loom.Raft needs to have saved with that state.
/// </summary>
/// <param name="Index">The index of the last entry that the state contains.</param>
/// <param name="Term">The term of that entry.</param>
/// <param name="Section">Loom.Raft's own data, such as its sessions, the apply hash and the cluster time. The state
/// machine must store these bytes with the state, under a checksum, and return them unchanged. It never interprets
/// them.</param>
public readonly record struct StatePosition(long Index, long Term, ReadOnlyMemory<byte> Section);
