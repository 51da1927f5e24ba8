namespace Loom.Raft;

/// <summary>What an opened machine holds.</summary>
/// <param name="At">The state that was opened.</param>
/// <param name="PreviousIndex">Index of the checkpoint before it, to which the member may have to fall back: the log is
/// cut only below it. 0: there is none.</param>
public sealed record StateCheckpoint(StatePosition At, long PreviousIndex);
