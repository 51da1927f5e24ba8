using Loom.Core.Model;

namespace Loom.Core.Transactions;

/// <summary>What the earlier transactions of a commit group do to the entries that one query reads (rule X4).</summary>
/// <param name="written">All entries that those transactions remove from the query's index, and add to it.</param>
/// <param name="range">The range of the query.</param>
internal sealed class EarlierEntries(WrittenEntries written, KeyRange range)
{
    private readonly int removed = written.Removed.CountIn(range);
    private readonly int added = written.Added.CountIn(range);

    public WrittenEntries Written => written;

    /// <summary>Whether a record that those transactions have written is in the query's range, or was in it.</summary>
    public bool ChangesRange => removed + added > 0;

    /// <summary>Returns the condition that the range has as many entries as those transactions should leave in it.</summary>
    public Compare CountCondition(long stored) =>
        new(range, CompareTarget.Count, CompareOperator.Equal, stored - removed + added)
        {
            Source = written.Index is null ? RangeSource.Keys : RangeSource.Index,
        };

    /// <summary>Returns whether the query takes those transactions into account when it reads these keys.</summary>
    public bool Explains(KeyRange read) => range.Contains(read.Start.Span) || read == range;
}
