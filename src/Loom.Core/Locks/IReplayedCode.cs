namespace Loom.Store.Locks;

/// <summary>
/// Marks the synchronization context of code that may never be continued, which is a workflow outside of its steps. No
/// <c>finally</c> would release a lock that such code takes, so it gets none.
/// </summary>
internal interface IReplayedCode;
