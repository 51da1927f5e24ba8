namespace Loom.Store.Replica;

/// <summary>The files of an observer, which may be the last copy of its cluster's data (rule H3).</summary>
/// <remarks>Dispose of it after the node has closed. That deletes the files unless they must stay.</remarks>
internal interface IObserverCopy : IDisposable
{
    /// <summary>Decides whether the files stay. Call it while the node is still open.</summary>
    Task PrepareCloseAsync();
}
