namespace Loom.Raft;

/// <summary>A piece of a state.</summary>
/// <param name="Cursor">Where it ends: what to ask after. At most 256 bytes.</param>
/// <param name="Bytes">Opaque; checked by the installation, record by record.</param>
public sealed record StateChunk(ReadOnlyMemory<byte> Cursor, ReadOnlyMemory<byte> Bytes);
