using System.Globalization;

namespace Loom.Core.Records;

/// <summary>Deletes any number of keys or records in steps (<see cref="RangeSteps"/>), and counts them.</summary>
/// <param name="progress">Gets the total so far after each step that has deleted something, or is null.</param>
internal sealed class SteppedDelete(Action<long>? progress)
{
    /// <summary>The number of keys or records that the steps so far have deleted.</summary>
    public long Deleted { get; private set; }

    /// <summary>The revision of the first step of <see cref="DeleteKeysAsync"/> that has deleted a key, or 0.</summary>
    public Revision FirstRevision { get; private set; }

    /// <summary>The revision of the last such step, or 0.</summary>
    public Revision LastRevision { get; private set; }

    /// <summary>Deletes the keys of a range, and returns their number.</summary>
    public Task<long> DeleteKeysAsync(ILoomKeys store, KeyRange range, CancellationToken ct) =>
        RunAsync(store.Unfenced, range, (rest, limit) => DeleteFirstKeysAsync(store, rest, limit, ct), ct);

    /// <summary>Runs steps until the range has ended, and returns how much they have deleted.</summary>
    /// <param name="store">The store, which sets the pace.</param>
    /// <param name="range">The keys to go through.</param>
    /// <param name="step">Deletes among the first keys of a range, up to a number, and calls <see cref="Add"/>. It
    /// returns the rest of the range, or null at its end.</param>
    /// <param name="ct">Stops the wait between two steps.</param>
    public async Task<long> RunAsync(
        ILoomStore store,
        KeyRange range,
        Func<KeyRange, int, Task<KeyRange?>> step,
        CancellationToken ct
    )
    {
        try
        {
            RangeSteps steps = new(store);
            await steps.RunAsync(range, rest => step(rest, steps.Limit), ct).ConfigureAwait(false);
            return Deleted;
        }
        catch (LoomException error) when (Deleted > 0)
        {
            throw Stopped(error);
        }
    }

    /// <summary>Counts what a step has deleted, and reports the progress.</summary>
    public void Add(long count)
    {
        if (count > 0)
        {
            Deleted += count;
            progress?.Invoke(Deleted);
        }
    }

    private async Task<KeyRange?> DeleteFirstKeysAsync(ILoomKeys store, KeyRange range, int limit, CancellationToken ct)
    {
        RangeQuery query = new(range) { KeysOnly = true, Limit = limit };
        RangeResult read = await Scan.StepAsync(new(store.Unfenced), query, ReadConsistency.Linearizable, ct)
            .ConfigureAwait(false);
        IReadOnlyList<KeyValue> page = read.KeyValues;
        if (page.Count == 0)
        {
            return null;
        }

        KeyValue last = page[^1];
        KeyRange rest = Scan.Behind(range, last.Key, isDescending: false);
        DeleteResult result = await store.DeleteAsync(new KeyRange(page[0].Key, rest.Start), ct).ConfigureAwait(false);
        if (result.DeletedCount > 0)
        {
            FirstRevision = Deleted == 0 ? result.Revision : FirstRevision;
            LastRevision = result.Revision;
        }

        Add(result.DeletedCount);

        // The deleted key is the start of the rest, because the key behind it may be too long to be one.
        return read.HasMore ? range with { Start = last.Key } : null;
    }

    /// <summary>Wraps the error of a step, whose "nothing was applied" is not true of the whole delete.</summary>
    private OutcomeUnknownException Stopped(LoomException error) =>
        new(
            error.Code,
            string.Create(
                CultureInfo.InvariantCulture,
                $"The delete has stopped halfway, and at least {Deleted:N0} are deleted. A new call can delete the rest. Its last step has failed with: {error.Text}"
            ),
            error
        );
}
