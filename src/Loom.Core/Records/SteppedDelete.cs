using System.Globalization;
using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>
/// Deletes any number of keys or records in steps, each of which is one write. A step that the store refuses for its
/// size or its work is repeated with fewer keys.
/// </summary>
/// <remarks>
/// Each step starts behind the one before. So the delete goes through its range once, and keeps no old revision that a
/// compaction could take away, which a full store does all the time.
/// </remarks>
/// <param name="progress">Gets the total so far after each step that has deleted something, or is null.</param>
internal sealed class SteppedDelete(Action<long>? progress)
{
    private const int MaxStepKeys = 1000;

    // The map whose records were last deleted ahead of its indexes.
    private MapKeys? emptied;

    /// <summary>The number of keys or records that the steps so far have deleted.</summary>
    public long Deleted { get; private set; }

    /// <summary>The revision of the first step of <see cref="DeleteKeysAsync"/> that has deleted a key, or 0.</summary>
    public Revision FirstRevision { get; private set; }

    /// <summary>The revision of the last such step, or 0.</summary>
    public Revision LastRevision { get; private set; }

    /// <summary>Deletes the entries that dropped indexes of a map have left (<see cref="MapKeys.Dropping"/>).</summary>
    public static async Task FinishDropsAsync(ILoomKeys store, MapKeys map, CancellationToken ct)
    {
        while (true)
        {
            // The caller has just written or passed a barrier, so its replica knows the drop.
            RangeResult states = await store
                .RangeAsync(new RangeQuery(map.IndexStates) { KeysOnly = true }, ReadConsistency.Local, ct)
                .ConfigureAwait(false);
            KeyValue? mark = states.KeyValues.FirstOrDefault(pair =>
                map.ReadState(pair.Key.Span).State == MapKeys.Dropping
            );
            if (mark is null)
            {
                return;
            }

            await store.DeleteAsync(KeyRange.Single(mark.Key), ct).ConfigureAwait(false);
        }
    }

    /// <summary>Deletes the keys of a range, and returns their number.</summary>
    public Task<long> DeleteKeysAsync(ILoomKeys store, KeyRange range, CancellationToken ct) =>
        RunAsync(range, (rest, limit) => DeleteFirstKeysAsync(store, rest, limit, ct));

    /// <summary>Runs steps until the range has ended, and returns how much they have deleted.</summary>
    /// <param name="range">The keys to go through.</param>
    /// <param name="step">Deletes among the first keys of a range, up to a number, and calls <see cref="Add"/>. It
    /// returns the rest of the range, or null at its end.</param>
    public async Task<long> RunAsync(KeyRange range, Func<KeyRange, int, Task<KeyRange?>> step)
    {
        try
        {
            await RunStepsAsync(range, step).ConfigureAwait(false);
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

    private static async Task RunStepsAsync(KeyRange range, Func<KeyRange, int, Task<KeyRange?>> step)
    {
        int limit = MaxStepKeys;
        KeyRange? rest = range;
        while (rest is { } next)
        {
            try
            {
                rest = await step(next, limit).ConfigureAwait(false);

                // Grow slowly, because each refusal costs the cluster a whole budget.
                limit = Math.Min(MaxStepKeys, limit + 1 + (limit / 8));
            }
            catch (LoomException refusal) when (Refusals.AsksForLess(refusal.Code) && limit > 1)
            {
                limit = Math.Max(1, limit / 4);
            }
        }
    }

    /// <summary>
    /// Deletes the records of a map ahead of its indexes, although their keys come later. Otherwise a running application
    /// would build the indexes again from those records, and its writes and this delete would fail meanwhile.
    /// </summary>
    private async Task EmptyAsync(ILoomKeys store, MapKeys map, KeyRange range, CancellationToken ct)
    {
        emptied = map;
        KeyRange records = range.Contains(map.Records.End.Span) ? map.Records : map.Records with { End = range.End };
        try
        {
            await RunStepsAsync(records, (rest, limit) => DeleteFirstKeysAsync(store, rest, limit, ct))
                .ConfigureAwait(false);
        }
        catch (LoomException refusal) when (Refusals.AsksForLess(refusal.Code))
        {
            // The map has so many indexes that one record exceeds the budget. It goes once they are dropped.
        }
    }

    private async Task<KeyRange?> DeleteFirstKeysAsync(ILoomKeys store, KeyRange range, int limit, CancellationToken ct)
    {
        RangeQuery query = new(range) { KeysOnly = true, Limit = limit };
        RangeResult[] read = await Scan.StepAsync(new(store.Unfenced), query, [], ReadConsistency.Linearizable, ct)
            .ConfigureAwait(false);
        IReadOnlyList<KeyValue> page = read[0].KeyValues;
        if (page.Count == 0)
        {
            return null;
        }

        MapKeys? indexed = FirstMapWithIndexes(page);
        if (indexed is not null && range.Contains(indexed.Records.Start.Span) && emptied?.Records != indexed.Records)
        {
            await EmptyAsync(store, indexed, range, ct).ConfigureAwait(false);
            return range;
        }

        KeyValue last = indexed is null ? page[^1] : LastOfMap(read[0], indexed);
        KeyRange rest = Scan.Behind(range, last.Key, isDescending: false);
        DeleteResult result = await store.DeleteAsync(new KeyRange(page[0].Key, rest.Start), ct).ConfigureAwait(false);
        if (result.DeletedCount > 0)
        {
            FirstRevision = Deleted == 0 ? result.Revision : FirstRevision;
            LastRevision = result.Revision;
        }

        Add(result.DeletedCount);
        if (indexed is not null)
        {
            await FinishDropsAsync(store, indexed, ct).ConfigureAwait(false);
        }

        // The deleted key is the start of the rest, because the key behind it may be too long to be one.
        return read[0].HasMore || !ReferenceEquals(last, page[^1]) ? range with { Start = last.Key } : null;
    }

    /// <summary>
    /// Returns the key with which a step ends that drops a map's indexes. If the page has all that is left of the map,
    /// that goes in one write. Otherwise only the definitions go, and their entries follow them.
    /// </summary>
    private static KeyValue LastOfMap(RangeResult page, MapKeys map)
    {
        KeyRange whole = map.IndexStates with { End = map.Records.End };
        bool isComplete = !page.HasMore || !whole.Contains(page.KeyValues[^1].Key.Span);
        KeyRange step = isComplete ? whole : map.IndexStates;
        return page.KeyValues.Last(pair => step.Contains(pair.Key.Span));
    }

    private static MapKeys? FirstMapWithIndexes(IReadOnlyList<KeyValue> page)
    {
        foreach (KeyValue pair in page)
        {
            if (MapKeys.PartOf(pair.Key.Span, out int nameLength) == MapPart.IndexState)
            {
                return new MapKeys(pair.Key[..nameLength]);
            }
        }

        return null;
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
