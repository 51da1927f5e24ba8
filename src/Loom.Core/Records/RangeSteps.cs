using Loom.Core.Model;
using Loom.Core.Runtime;

namespace Loom.Core.Records;

/// <summary>
/// Goes through a range of any size in steps, each of which is one write. A step that the store refuses for its size or
/// its work is repeated with fewer keys.
/// </summary>
/// <remarks>
/// Each step starts behind the one before. So the caller goes through its range once, and keeps no old revision that a
/// compaction could take away, which a full store does all the time.
/// </remarks>
internal sealed class RangeSteps(ILoomStore store)
{
    private const int MaxKeys = 1000;

    private readonly BulkPace pace = new(store.AskPaceAsync);

    /// <summary>The max number of keys for the next step.</summary>
    public int Limit { get; private set; } = MaxKeys;

    /// <summary>Runs steps until the range has ended.</summary>
    /// <param name="range">The keys to go through.</param>
    /// <param name="step">Works on the first keys of a range, up to <see cref="Limit"/>. It returns the rest of the
    /// range, or null at its end.</param>
    /// <param name="ct">Stops the wait between two steps, which lasts while a replica is behind.</param>
    public async Task RunAsync(KeyRange range, Func<KeyRange, Task<KeyRange?>> step, CancellationToken ct)
    {
        KeyRange? rest = range;
        while (rest is { } next)
        {
            try
            {
                rest = await step(next).ConfigureAwait(false);

                // Grow slowly, because each refusal costs the cluster a whole budget.
                Limit = Math.Min(MaxKeys, Limit + 1 + (Limit / 8));
            }
            catch (LoomException refusal) when (Refusals.AsksForLess(refusal.Code) && Limit > 1)
            {
                Shrink();
            }

            if (rest is not null)
            {
                await pace.WaitAsync(ct).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Lowers the limit, because a step has failed and a smaller one may pass.</summary>
    public void Shrink() => LimitTo(Limit / 4);

    /// <summary>Lowers the limit to this number of keys, for example because no more have fit into a step.</summary>
    public void LimitTo(int keys) => Limit = Math.Clamp(keys, 1, Limit);
}
