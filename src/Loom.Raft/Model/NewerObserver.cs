namespace Loom.Raft.Model;

/// <summary>An observer had entries that its cluster has lost (H3).</summary>
/// <param name="Name">The observer.</param>
/// <param name="File">The backup on its machine that has them. Empty: it has not written one yet.</param>
internal sealed record NewerObserver(string Name, string File);
