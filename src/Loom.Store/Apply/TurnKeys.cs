using Loom.Core.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Apply;

/// <summary>
/// The keys and ranges for which one process is queued in the <see cref="TurnQueue"/>, so that its transaction can run
/// without conflicts. It is immutable, so any thread may use it.
/// </summary>
internal sealed class TurnKeys
{
    /// <summary>
    /// The max total bytes of the keys that one process may queue for. Further keys are left out, so that a full queue
    /// takes little memory.
    /// </summary>
    private const int MaxBytes = 512 << 10;

    /// <summary>
    /// The max number of key ranges that one process may queue for. Further ones are left out, because each write is
    /// compared with each range.
    /// </summary>
    private const int MaxRanges = 256;

    private readonly HashSet<KeyRange> keys = [];
    private readonly List<KeyRange> ranges = [];

    public TurnKeys(IEnumerable<KeyRange> wanted)
    {
        long bytes = 0;
        foreach (KeyRange range in wanted)
        {
            bytes += range.Start.Length + range.End.Length;
            if (bytes > MaxBytes)
            {
                break;
            }

            // Copy the bytes, or they would keep their log entry alive, which may be much larger.
            KeyRange copy = new(range.Start.ToArray(), range.End.ToArray());
            if (range.IsSingle)
            {
                keys.Add(copy);
            }
            else if (ranges.Count < MaxRanges)
            {
                ranges.Add(copy);
            }
        }
    }

    public bool IsEmpty => keys.Count == 0 && ranges.Count == 0;

    /// <summary>
    /// Returns whether a write to a range would cause a conflict for a transaction that has read these keys.
    /// </summary>
    /// <exception cref="WorkExceededException">The comparisons have used up the meter's budget.</exception>
    public bool IsDisturbedBy(KeyRange written, WorkMeter meter)
    {
        if (HasKeyIn(written, meter))
        {
            return true;
        }

        foreach (KeyRange read in ranges)
        {
            if (RangeConflicts.MayChange(written, read, meter))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Returns whether a transaction on these keys and one on the keys of <paramref name="other"/> may conflict, so
    /// that one process must wait for the other.
    /// </summary>
    /// <exception cref="WorkExceededException">The comparisons have used up the meter's budget.</exception>
    public bool Meets(TurnKeys other, WorkMeter meter) =>
        IsDisturbedBy(other, meter) || other.IsDisturbedBy(this, meter);

    private bool IsDisturbedBy(TurnKeys other, WorkMeter meter) =>
        other.keys.Concat(other.ranges).Any(written => IsDisturbedBy(written, meter));

    private bool HasKeyIn(KeyRange written, WorkMeter meter)
    {
        if (written.IsSingle)
        {
            meter.ChargeSeek(written);
            return keys.Contains(written);
        }

        foreach (KeyRange key in keys)
        {
            meter.Charge(WorkMeter.VisitBytes + key.Start.Length);
            if (written.Contains(key.Start.Span))
            {
                return true;
            }
        }

        return false;
    }
}
