namespace Loom.Raft;

/// <summary>
/// Reads the files of a state machine without changing them. With it, a start finds out that it cannot use a data
/// directory before it has written anything there (rule L13).
/// </summary>
internal interface IStoredState
{
    /// <summary>
    /// Identifies all code on which the results of apply depend. A log that a process with the same id has applied needs
    /// no trial, because its replay runs the same code.
    /// </summary>
    ulong BuildId { get; }

    /// <summary>Returns the positions of the intact checkpoints. It skips damaged ones, which a start deals with.</summary>
    /// <exception cref="RaftException">CannotOpen: another version of Loom has written a checkpoint.</exception>
    IReadOnlyList<StatePosition> ReadCheckpoints();

    /// <summary>Creates a state machine that opens these files, and keeps all that it applies in memory.</summary>
    IReplicatedStateMachine CreateTrial();

    /// <summary>Returns whether a payload is one that Loom 0.9 would not have proposed, but an earlier build has.</summary>
    bool IsForeign(ReadOnlyMemory<byte> payload);
}
