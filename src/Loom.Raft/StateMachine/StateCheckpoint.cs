namespace Loom.Raft;

/// <summary>Describes the checkpoint that a state machine has opened.</summary>
/// <param name="At">The position of the opened state.</param>
/// <param name="PreviousIndex">The index of the checkpoint before it, or 0 if there is none. The log is kept from there
/// on, because the member may have to fall back to that checkpoint.</param>
public sealed record StateCheckpoint(StatePosition At, long PreviousIndex);
