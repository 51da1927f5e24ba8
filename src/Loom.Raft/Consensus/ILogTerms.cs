namespace Loom.Raft.Consensus;

/// <summary>
/// Supplies the terms of the entries that a replica keeps. That is all that an observer knows of a log.
/// </summary>
internal interface ILogTerms
{
    /// <summary>
    /// The index before the first entry that is kept, or 0 if the log was never truncated. <see cref="TermAt"/> still
    /// knows its term.
    /// </summary>
    long BaseIndex { get; }

    /// <summary>
    /// Returns the term of the entry at an index, which must lie between <see cref="BaseIndex"/> and the log's last
    /// index, inclusive.
    /// </summary>
    long TermAt(long index);
}
