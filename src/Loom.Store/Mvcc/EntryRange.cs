namespace Loom.Store.Mvcc;

/// <summary>The entries of an <see cref="EntryTree"/> that one read selects.</summary>
/// <param name="Start">The first key, or empty for no lower bound.</param>
/// <param name="End">The key behind the last one, or empty for no upper bound.</param>
/// <param name="Revision">The revision at which the entries must exist.</param>
/// <param name="Meter">Is charged for each leaf. Apply passes none, because replicas have different leaves.</param>
internal readonly record struct EntryRange(
    ReadOnlyMemory<byte> Start,
    ReadOnlyMemory<byte> End,
    long Revision,
    WorkMeter? Meter = null
)
{
    /// <summary>Decoding a byte of a leaf takes about as long as this many bytes of other work.</summary>
    private const int WorkPerByte = 4;

    public bool IsUnbounded => Start.IsEmpty && End.IsEmpty;

    /// <summary>Returns the range of all entries with one indexed value.</summary>
    public static EntryRange OfValue(ReadOnlySpan<byte> value, long revision) =>
        new((byte[])[.. value, 0], (byte[])[.. value, 1], revision);

    public (int First, int Last) ChildrenOf(EntryBranch branch) =>
        (
            branch.ChildOf(Start.Span, isLast: false),
            End.IsEmpty ? branch.Children.Count - 1 : branch.ChildOf(End.Span, isLast: false)
        );

    /// <summary>Returns the range for one of those children. Only the first and the last need a bound.</summary>
    public EntryRange Part(bool isFirst, bool isLast) =>
        this with
        {
            Start = isFirst ? Start : default,
            End = isLast ? End : default,
        };

    public EntryReader Open(EntryLeaf leaf)
    {
        Meter?.Charge(WorkPerByte * leaf.Entries.Length);
        return new(leaf.Entries);
    }

    /// <summary>Moves a reader to the next entry that this range selects, and returns whether its leaf has one.</summary>
    public bool MoveNext(ref EntryReader entry)
    {
        ReadOnlySpan<byte> start = Start.Span;
        while (entry.MoveNext())
        {
            if (entry.Life.Includes(Revision) && entry.Key.SequenceCompareTo(start) >= 0)
            {
                return End.IsEmpty || entry.Key.SequenceCompareTo(End.Span) < 0;
            }
        }

        return false;
    }
}
