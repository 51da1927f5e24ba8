namespace Loom.Raft;

/// <summary>
/// Receives a snapshot chunk by chunk, and stores it beside the present state. Only one thread uses it at a time. If it
/// is disposed before the state machine has switched to it, its data is deleted.
/// </summary>
public interface IStateInstallation : IDisposable
{
    /// <summary>The position in the log that the state will have after the switch.</summary>
    StatePosition At { get; }

    /// <summary>Stores the next chunk. The caller reuses the chunk's memory after the call.</summary>
    /// <exception cref="RaftException">The code is Corruption, because the chunk is damaged. The earlier chunks are
    /// kept.</exception>
    void Write(StateChunk chunk);

    /// <summary>
    /// Verifies after the last chunk that the counts and the content hash match the header, and makes the new state
    /// durable. The present state goes on serving.
    /// </summary>
    /// <exception cref="RaftException">The code is Corruption, because the received state is incomplete or differs from
    /// its header.</exception>
    void Complete();
}
