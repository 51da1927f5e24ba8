using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Apply;

/// <summary>
/// What a transaction has read that loses again and again (X5). One that sums thousands of records takes longer than the
/// pause between two writes to them, so it would never commit. While this reservation lasts, the members hold back the
/// writes that would make it lose once more. It never changes, and is safe from any thread.
/// </summary>
internal sealed class ReservedReads
{
    /// <summary>Short transactions have won before this. They need not stop the writers of all that they read.</summary>
    public const int LeastLosses = 4;

    /// <summary>A write that is held back so long still ends within the default timeout of a client.</summary>
    private const int MaxMilliseconds = 5000;

    private const int RoundTripMilliseconds = 1000;

    private readonly HashSet<ReadOnlyMemory<byte>> keys = new(KeyEquality.Instance);
    private readonly List<KeyRange> ranges = [];

    /// <param name="lost">The transaction.</param>
    /// <param name="mayWrite">Whether its caller may write a range. A mere reader must not be able to stall writers.</param>
    /// <param name="now">The machine's tick count.</param>
    public ReservedReads(Transaction lost, Func<KeyRange, bool> mayWrite, long now)
    {
        Losses = lost.Losses;

        // The next run may still lose to writes that are under way now. So there is time for two.
        Ends = now + Math.Min(RoundTripMilliseconds + (3L * lost.RunMilliseconds), MaxMilliseconds);
        foreach (KeyRange read in ReadsOf(lost).Where(mayWrite))
        {
            if (read.IsSingle)
            {
                keys.Add(read.Start.ToArray());
            }
            else
            {
                ranges.Add(new(read.Start.ToArray(), read.End.ToArray()));
            }
        }
    }

    public int Losses { get; }

    /// <summary>The tick count at which it ends by itself.</summary>
    public long Ends { get; }

    /// <summary>Completes when the transaction has won. A later reservation of the same transaction takes it over.</summary>
    public required TaskCompletionSource Won { get; init; }

    /// <summary>Whether this looks like a later attempt of the same call. A wrong guess only ends the reservation early.</summary>
    public bool IsContinuedBy(Transaction next) => next.Losses > Losses && ReadsOf(next).Any(Overlaps);

    public bool IsDisturbedBy(KeyRange written) =>
        Overlaps(written) || ranges.Exists(read => MapKeys.MayDerive(written, read));

    private static IEnumerable<KeyRange> ReadsOf(Transaction transaction) =>
        transaction.Compares.Where(compare => compare.Target == CompareTarget.Mod).Select(compare => compare.Range);

    private bool Overlaps(KeyRange other) =>
        (other.IsSingle ? keys.Contains(other.Start) : keys.Any(key => other.Contains(key.Span)))
        || ranges.Exists(read => read.Overlaps(other));
}
