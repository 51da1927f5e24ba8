namespace Loom.Raft.Model;

/// <summary>An observer that had applied entries which its cluster has since lost (rule H3).</summary>
/// <param name="Name">The observer's name.</param>
/// <param name="File">The backup on the observer's machine that holds these entries. It is empty until the observer has
/// written one.</param>
internal sealed record NewerObserver(string Name, string File);
