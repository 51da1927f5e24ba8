using System.Text;
using Loom.Core.Model;

namespace Loom.Core.Subscriptions;

/// <summary>
/// Orders the changes of each transaction so that a record gives up a unique value before another one takes it. The
/// store checks a unique index after the whole transaction, but most databases check after each row.
/// </summary>
/// <param name="map">The keys of the map.</param>
/// <param name="indexes">Its unique indexes.</param>
/// <param name="splitsSwaps">The value of <see cref="SubscriptionOptions.SplitsSwaps"/>.</param>
internal sealed class UniqueOrder(MapKeys map, IndexDefinition[] indexes, bool splitsSwaps)
{
    private readonly List<WatchEvent> ordered = [];
    private bool hasSwap;

    /// <summary>Returns the events in that order, and whether a swap remains among them, for which no order works.</summary>
    public static async Task<(IReadOnlyList<WatchEvent> Events, bool HasSwap)> ApplyAsync(
        SubscriptionProcess process,
        IReadOnlyList<WatchEvent> events,
        CancellationToken ct
    )
    {
        WatchEvent[][] transactions = [.. events.GroupBy(one => one.KeyValue.ModRevision, (_, all) => all.ToArray())];
        if (!Array.Exists(transactions, MayMoveValue))
        {
            return (events, false);
        }

        // The catalog knows the indexes even if the subscriber's own map object declares none.
        MapKeys map = new(process.Keys.Map);
        RangeResult catalog = await process
            .Store.RangeAsync(StoredIndex.Query(map.Records), ReadConsistency.Local, ct)
            .ConfigureAwait(false);
        IndexDefinition[] unique =
        [
            .. StoredIndex.ReadAll(catalog).Select(one => one.Definition).Where(one => one.IsUnique),
        ];
        UniqueOrder order = new(map, unique, process.Options.SplitsSwaps);
        Array.ForEach(transactions, order.Add);
        return (order.ordered, order.hasSwap);
    }

    private static bool MayMoveValue(WatchEvent[] transaction) =>
        transaction.Length > 1 && Array.Exists(transaction, one => one.Previous is not null);

    private void Add(WatchEvent[] transaction)
    {
        if (indexes.Length == 0 || !MayMoveValue(transaction))
        {
            ordered.AddRange(transaction);
            return;
        }

        Step[] steps = Array.ConvertAll(transaction, one => new Step(one));
        Dictionary<(int, string), Step> holders = [];
        foreach (Step step in steps)
        {
            foreach ((int, string) value in ValuesOf(step.Event.Previous))
            {
                holders[value] = step;
            }
        }

        foreach (Step step in steps.Where(one => one.Event.Kind == WatchEventKind.Put))
        {
            step.WaitsFor = new(ValuesOf(step.Event.KeyValue).Select(holders.GetValueOrDefault).OfType<Step>());
        }

        foreach (Step step in steps.Where(one => !one.IsVisited))
        {
            Visit(step);
        }
    }

    /// <summary>Adds a change after all that it waits for. It does not recurse, because a chain may be as long as a transaction.</summary>
    private void Visit(Step first)
    {
        Stack<Step> path = new([first]);
        while (path.TryPeek(out Step? step))
        {
            step.IsVisited = true;
            if (!step.WaitsFor.TryDequeue(out Step? holder))
            {
                ordered.Add(path.Pop().Event);
                step.HasReleased = true;
            }
            else if (!holder.IsVisited)
            {
                path.Push(holder);
            }
            else if (holder != step && !holder.HasReleased)
            {
                BreakCycle(holder);
            }
        }
    }

    private void BreakCycle(Step holder)
    {
        if (!splitsSwaps)
        {
            hasSwap = true;
            return;
        }

        ordered.Add(holder.Event with { Kind = WatchEventKind.Delete });
        holder.Event = holder.Event with { Previous = null };
        holder.HasReleased = true;
    }

    private IEnumerable<(int Index, string Value)> ValuesOf(KeyValue? record)
    {
        for (int i = 0; record is not null && i < indexes.Length; i++)
        {
            foreach (ReadOnlyMemory<byte> value in indexes[i].ValuesOf(map.IdOf(record.Key).Span, record.Value, out _))
            {
                if (!MapKeys.HasNull(value.Span))
                {
                    yield return (i, Encoding.Latin1.GetString(value.Span));
                }
            }
        }
    }

    private sealed class Step(WatchEvent change)
    {
        public WatchEvent Event { get; set; } = change;

        /// <summary>The changes of the records that had this record's new values before.</summary>
        public Queue<Step> WaitsFor { get; set; } = [];

        public bool IsVisited { get; set; }

        /// <summary>Whether the order so far takes the record's old values out of the target.</summary>
        public bool HasReleased { get; set; }
    }
}
