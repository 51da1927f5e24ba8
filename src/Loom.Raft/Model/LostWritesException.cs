namespace Loom.Raft.Model;

/// <summary>Stops a member that holds committed entries which the rest of its cluster has lost (rule E16).</summary>
internal sealed class LostWritesException(string message) : RaftException(RaftErrorCode.Stopped, message);
