namespace Loom.Raft;

/// <summary>
/// A consistent view of the state at one index, which can be read in chunks while the state machine goes on.
/// </summary>
/// <remarks>
/// Only one thread reads it at a time. A reader can resume after any cursor that this snapshot has returned, also over
/// another connection. Dispose of it, because it holds memory that compaction cannot free.
/// </remarks>
public interface IStateSnapshot : IDisposable
{
    /// <summary>The position in the log at which the snapshot was taken.</summary>
    StatePosition At { get; }

    /// <summary>
    /// The application's own description of the snapshot, such as its revisions and counts, with a format version in
    /// front. The reader asks for it on its own thread, so it may be computed only then.
    /// </summary>
    ReadOnlyMemory<byte> Header { get; }

    /// <summary>Roughly the total size of all chunks, for reports of progress.</summary>
    long EstimatedBytes { get; }

    /// <summary>The memory that the receiver will need to load the snapshot.</summary>
    internal LoadMemory Memory => default;

    /// <summary>
    /// Returns the chunk that follows a cursor, or null at the end. The next call may reuse the chunk's memory.
    /// </summary>
    /// <param name="after">The cursor of the previous chunk, or an empty one to read the first chunk.</param>
    /// <param name="maxBytes">The approximate max size of the chunk. A single record may be larger.</param>
    /// <exception cref="RaftException">The code is Corruption, because a record on this member is damaged. Another
    /// member must supply the snapshot.</exception>
    StateChunk? Read(ReadOnlyMemory<byte> after, int maxBytes);
}
