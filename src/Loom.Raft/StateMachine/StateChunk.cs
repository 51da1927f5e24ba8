namespace Loom.Raft;

/// <summary>One piece of a snapshot.</summary>
/// <param name="Cursor">Marks the end of this chunk. Pass it to <see cref="IStateSnapshot.Read"/> to get the next one.
/// It has at most 256 bytes.</param>
/// <param name="Bytes">The data, in the state machine's own format. The receiving installation verifies it record by
/// record.</param>
public sealed record StateChunk(ReadOnlyMemory<byte> Cursor, ReadOnlyMemory<byte> Bytes);
