namespace Loom.Raft.Model;

/// <summary>Ends a member that holds committed entries which its cluster lacks.</summary>
internal sealed class LostWritesException(string message) : RaftException(RaftErrorCode.Stopped, message);
