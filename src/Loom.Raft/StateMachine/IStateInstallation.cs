namespace Loom.Raft;

/// <summary>
/// A state that is being collected beside the present one. One thread at a time. Disposed without a switch it is
/// deleted.
/// </summary>
public interface IStateInstallation : IDisposable
{
    /// <summary>Where the state will stand.</summary>
    StatePosition At { get; }

    /// <summary>Takes the next chunk. Its memory is the caller's, and is used again after the call.</summary>
    /// <exception cref="RaftException">Corruption: the chunk is damaged; what was taken before stays.</exception>
    void Write(StateChunk chunk);

    /// <summary>
    /// All chunks are in: verifies the whole (counts and content hash of the header) and makes it durable beside the
    /// present state, which goes on serving.
    /// </summary>
    /// <exception cref="RaftException">Corruption: it is not whole.</exception>
    void Complete();
}
