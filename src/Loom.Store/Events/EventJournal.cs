using Microsoft.Extensions.Logging;

namespace Loom.Store.Events;

/// <summary>
/// The newest events of this member, in memory. Any thread may add one: it takes a short lock and touches no file.
/// Each event has a slot, which is also its place in the file.
/// </summary>
internal sealed class EventJournal(TimeProvider time)
{
    public const int Slots = 1000;

    /// <summary>One more event of an id takes the place of the oldest of that id.</summary>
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

    /// <summary>The events from a time on, in the order in which they happened.</summary>
    public List<KeptEvent> Since(DateTimeOffset since)
    {
        KeptEvent?[] all;
        lock (gate)
        {
            all = [.. slots];
        }

        return [.. all.OfType<KeptEvent>().Where(kept => kept.Time >= since).OrderBy(kept => kept.Number)];
    }

    /// <summary>Puts the slots of the file before the events that this process has added so far.</summary>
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

    /// <summary>The slots that the file lacks, in the order of the file.</summary>
    public List<(int Slot, KeptEvent Event)> Unsaved()
    {
        lock (gate)
        {
            return [.. unsaved.Select(slot => (slot, slots[slot]!))];
        }
    }

    /// <summary>The file has this event. Its slot may hold a newer one by now.</summary>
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
    /// A full journal gives up what is older than a day, and then the most frequent id pays. So a flood cannot push out
    /// the one election that explains it.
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
