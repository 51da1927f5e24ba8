namespace Loom.Raft.Log;

/// <summary>
/// Keeps the newest entries of the log in memory, in a ring buffer of consecutive indexes. It holds at least each entry
/// that is not flushed yet.
/// </summary>
internal sealed class EntryTail(long first)
{
    /// <summary>The bytes of memory that are counted for an entry in addition to its body.</summary>
    private const int EntryBytes = 64;

    private Entry[] ring = new Entry[256];
    private int head;

    /// <summary>
    /// The index of the oldest entry that is kept in memory. It equals <see cref="Next"/> if none is kept.
    /// </summary>
    public long First { get; private set; } = first;

    public int Count { get; private set; }

    /// <summary>The approximate size of all entries that are kept in memory, in bytes.</summary>
    public long Bytes { get; private set; }

    /// <summary>The index that the next appended entry must have.</summary>
    public long Next => First + Count;

    public ref readonly Entry this[long index] => ref ring[Slot(index)];

    public void Append(in Entry entry)
    {
        if (Count == ring.Length)
        {
            Grow();
        }
        ring[(head + Count) & (ring.Length - 1)] = entry;
        Count++;
        Bytes += entry.Body.Length + EntryBytes;
    }

    /// <summary>
    /// Returns the entries from <paramref name="from"/> to <paramref name="to"/>, inclusive, as far as their bodies fit
    /// into <paramref name="maxBytes"/>. The first entry is always returned.
    /// </summary>
    public Entry[] Read(long from, long to, long maxBytes)
    {
        long end = from;
        for (maxBytes -= this[from].Body.Length; end < to; end++)
        {
            maxBytes -= this[end + 1].Body.Length;
            if (maxBytes < 0)
            {
                break;
            }
        }

        Entry[] entries = new Entry[end - from + 1];
        for (int i = 0; i < entries.Length; i++)
        {
            entries[i] = this[from + i];
        }
        return entries;
    }

    /// <summary>
    /// Removes the entries from <paramref name="index"/> on. If that is below the oldest one in memory
    /// (<see cref="First"/>), none is left, and the next entry must have that index.
    /// </summary>
    public void CutFrom(long index)
    {
        while (Count > 0 && Next > index)
        {
            ref Entry last = ref ring[Slot(Next - 1)];
            Bytes -= last.Body.Length + EntryBytes;
            last = default;
            Count--;
        }

        if (index < First)
        {
            First = index;
        }
    }

    /// <summary>Removes all entries. The next appended entry must have <paramref name="index"/>.</summary>
    public void RestartAt(long index)
    {
        while (Count > 0)
        {
            DropFirst();
        }
        First = index;
    }

    public void DropFirst()
    {
        ref Entry entry = ref ring[head];
        Bytes -= entry.Body.Length + EntryBytes;
        entry = default;
        head = (head + 1) & (ring.Length - 1);
        First++;
        Count--;
    }

    private int Slot(long index) => (head + (int)(index - First)) & (ring.Length - 1);

    private void Grow()
    {
        Entry[] larger = new Entry[ring.Length * 2];
        for (int i = 0; i < Count; i++)
        {
            larger[i] = ring[(head + i) & (ring.Length - 1)];
        }
        ring = larger;
        head = 0;
    }
}
