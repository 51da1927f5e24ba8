namespace Loom.Store.Transactions;

/// <summary>Where a function was when it began a read. The read sees the writes before that point, and no later one.</summary>
/// <param name="Writes">The writes of the function.</param>
/// <param name="Count">How many of them it had made.</param>
/// <param name="Planned">Completes when all of those are known. A write of a map first reads what it replaces.</param>
internal sealed record ReadPosition(WriteList Writes, int Count, Task Planned)
{
    /// <summary>The function has made a synchronous call on a local store. Its thread waits for the disk, if it must.</summary>
    public bool IsSynchronous { get; init; }
}
