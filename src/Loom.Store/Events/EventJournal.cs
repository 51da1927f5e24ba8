using Microsoft.Extensions.Logging;

namespace Loom.Store.Events;

/// <summary>
/// Holds the newest events of this member in memory. Any thread may add one, which takes a short lock and touches no
/// file. Each event occupies a slot, whose number is also its position in the journal's file.
/// </summary>
internal sealed class EventJournal(TimeProvider time)
{
    public const int Slots = 1000;

    /// <summary>
    /// The maximum number of events with the same id. A further one replaces the oldest event of that id.
    /// </summary>
    public const int MostOfOneId = 200;

    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    private readonly Lock gate = new();
    private readonly KeptEvent?[] slots = new KeptEvent?[Slots];

    // The slots of each id, the oldest first. No queue is empty.
    private readonly Dictionary<int, Queue<int>> byId = [];
    private readonly SortedSet<int> unsaved = [];
    private long number;

    public void Add(LogLevel level, EventId id, string text)
    {
        string line = KeptEvent.Fit(text);
        lock (gate)
        {
            Put(new KeptEvent(0, time.GetUtcNow(), level, id, line));
        }
    }

    /// <summary>Returns the events from a time on, in the order in which they happened.</summary>
    public List<KeptEvent> Since(DateTimeOffset since)
    {
        KeptEvent?[] all;
        lock (gate)
        {
            all = [.. slots];
        }

        return [.. all.OfType<KeptEvent>().Where(kept => kept.Time >= since).OrderBy(kept => kept.Number)];
    }

    /// <summary>
    /// Loads the events from the journal's file, and orders them before those that this process has added so far.
    /// </summary>
    public void Restore(IReadOnlyList<KeptEvent?> saved)
    {
        lock (gate)
        {
            KeptEvent[] early = [.. slots.OfType<KeptEvent>().OrderBy(kept => kept.Number)];
            Array.Clear(slots);
            byId.Clear();
            unsaved.Clear();
            IEnumerable<int> used = Enumerable.Range(0, Math.Min(saved.Count, Slots)).Where(i => saved[i] is not null);
            foreach (int slot in used.OrderBy(i => saved[i]!.Number))
            {
                Hold(slot, saved[slot]!);
                number = saved[slot]!.Number;
            }

            Array.ForEach(early, Put);
        }
    }

    /// <summary>
    /// Returns the events that are not in the journal's file yet. Each comes with its slot, which is its position in
    /// that file, and they are sorted by it.
    /// </summary>
    public List<(int Slot, KeptEvent Event)> Unsaved()
    {
        lock (gate)
        {
            return [.. unsaved.Select(slot => (slot, slots[slot]!))];
        }
    }

    /// <summary>
    /// Notes that an event was written to the journal's file at the position <paramref name="slot"/>. That position
    /// still counts as unsaved if a newer event has taken it meanwhile.
    /// </summary>
    public void Saved(int slot, KeptEvent kept)
    {
        lock (gate)
        {
            if (ReferenceEquals(slots[slot], kept))
            {
                unsaved.Remove(slot);
            }
        }
    }

    private void Put(KeptEvent kept)
    {
        int slot = SlotFor(kept);
        Hold(slot, kept with { Number = ++number });
        unsaved.Add(slot);
    }

    private void Hold(int slot, KeptEvent kept)
    {
        slots[slot] = kept;
        if (!byId.TryGetValue(kept.Id.Id, out Queue<int>? same))
        {
            byId[kept.Id.Id] = same = new Queue<int>();
        }

        same.Enqueue(slot);
    }

    /// <summary>
    /// Returns the position in the journal at which to store a new event. A full journal first evicts an event that is
    /// older than a day, and otherwise the oldest event of the most frequent id. So a flood of one event cannot push
    /// out the one election that explains it.
    /// </summary>
    private int SlotFor(KeptEvent kept)
    {
        if (byId.TryGetValue(kept.Id.Id, out Queue<int>? same) && same.Count >= MostOfOneId)
        {
            return TakeOldest(kept.Id.Id);
        }

        if (Array.FindIndex(slots, static slot => slot is null) is >= 0 and int free)
        {
            return free;
        }

        KeptEvent oldest = byId.Values.Select(queue => slots[queue.Peek()]!).MinBy(first => first.Number)!;
        return TakeOldest(kept.Time - oldest.Time > Day ? oldest.Id.Id : byId.MaxBy(id => id.Value.Count).Key);
    }

    private int TakeOldest(int id)
    {
        int slot = byId[id].Dequeue();
        if (byId[id].Count == 0)
        {
            byId.Remove(id);
        }

        return slot;
    }
}
