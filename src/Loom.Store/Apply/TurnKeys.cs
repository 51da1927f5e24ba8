using Loom.Store.Model;

namespace Loom.Store.Apply;

/// <summary>The keys and ranges of one place in the <see cref="TurnQueue"/>. It never changes, and is safe from any thread.</summary>
internal sealed class TurnKeys
{
    /// <summary>Further keys are left out, so that a full queue takes little memory.</summary>
    private const int MaxBytes = 512 << 10;

    /// <summary>Each write is compared with each range, so further ones are left out.</summary>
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

            // The bytes are those of a log entry, which may be much larger.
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

    /// <summary>Whether a write to this range would make a transaction that has read these keys lose.</summary>
    public bool IsDisturbedBy(KeyRange written) =>
        (written.IsSingle ? keys.Contains(written) : keys.Any(key => written.Contains(key.Start.Span)))
        || ranges.Exists(read => read.Overlaps(written) || MapKeys.MayDerive(written, read));

    /// <summary>Whether the transactions of two places may make each other lose.</summary>
    public bool Meets(TurnKeys other) => IsDisturbedBy(other) || other.IsDisturbedBy(this);

    private bool IsDisturbedBy(TurnKeys other) => other.keys.Any(IsDisturbedBy) || other.ranges.Exists(IsDisturbedBy);
}
