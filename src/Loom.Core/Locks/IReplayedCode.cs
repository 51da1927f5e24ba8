namespace Loom.Core.Locks;

/// <summary>
/// Marks the synchronization context of code that may never be continued, which is a workflow outside of its steps.
/// Such code may not take a lock, because no <c>finally</c> would release it.
/// </summary>
internal interface IReplayedCode;
