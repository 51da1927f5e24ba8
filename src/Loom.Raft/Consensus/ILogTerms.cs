namespace Loom.Raft.Consensus;

/// <summary>The terms of the entries that a replica keeps. An observer knows only these of a log.</summary>
internal interface ILogTerms
{
    /// <summary>
    /// Index before the first kept entry (0 in a log that was never truncated); its term is <c>TermAt(BaseIndex)</c>.
    /// </summary>
    long BaseIndex { get; }

    /// <summary>Term of the entry at <paramref name="index"/>, which must lie in [BaseIndex, LastIndex].</summary>
    long TermAt(long index);
}
