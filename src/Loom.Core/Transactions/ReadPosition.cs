namespace Loom.Core.Transactions;

/// <summary>
/// The point in a transaction's function at which a read started. The read sees the writes before that point, and no
/// later ones.
/// </summary>
/// <param name="Writes">The writes of the function.</param>
/// <param name="Count">How many writes the function had made at that point.</param>
/// <param name="Planned">Completes when all of those writes are known. The write of a record may first have to read
/// what it replaces.</param>
internal sealed record ReadPosition(WriteList Writes, int Count, Task Planned)
{
    /// <summary>
    /// Whether the read must complete synchronously, which only a local store can do. The calling thread then waits for
    /// the disk if necessary.
    /// </summary>
    public bool IsSynchronous { get; init; }

    /// <summary>
    /// Whether a read of several ranges returns just what the store has at the transaction's revision, and leaves no
    /// trace in the transaction. Other conditions must protect all that the function learns from it.
    /// </summary>
    public bool IsUnprotected { get; init; }

    /// <summary>For the reads of a query in a commit group, what the earlier transactions do to its entries. Otherwise null.</summary>
    public EarlierEntries? Earlier { get; init; }

    /// <summary>Whether the read is part of a write. The commit waits for that write, so the function need not.</summary>
    public bool IsForWrite => WritePlace is not null;

    /// <summary>The position of the write that the read is part of, or null if it is the function's own read.</summary>
    public int? WritePlace { get; init; }

    /// <summary>
    /// Whether the function may never see the keys that the read returns, as in a sum or behind a filter. They are
    /// protected, but a put of one is no update unless <see cref="ReadSet.NoteSeen"/> is called.
    /// </summary>
    public bool HidesKeys { get; init; }
}
