namespace Loom.Raft;

/// <summary>
/// A consistent state of the machine, to be read while the machine goes on. Read by one thread at a time. It holds
/// resources (memory that compaction cannot free): dispose it.
/// A reader can go on after any cursor that this capture has given, also in another connection.
/// </summary>
public interface IStateSnapshot : IDisposable
{
    /// <summary>Where it stands.</summary>
    StatePosition At { get; }

    /// <summary>
    /// The application's own description (revision, compacted revision, counts, …), with a version in front. The reader
    /// asks for it, on its own thread, so it may be made only then.
    /// </summary>
    ReadOnlyMemory<byte> Header { get; }

    /// <summary>Roughly how many bytes of chunks there are in all, for progress.</summary>
    long EstimatedBytes { get; }

    /// <summary>
    /// The chunk that follows a cursor; null: the end. An empty cursor stands before the first one. About
    /// <paramref name="maxBytes"/> at most, unless one record is larger. The next call may use its memory again.
    /// </summary>
    /// <exception cref="RaftException">Corruption: a record here is damaged; another member must be the
    /// source.</exception>
    StateChunk? Read(ReadOnlyMemory<byte> after, int maxBytes);
}
