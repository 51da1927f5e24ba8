namespace Loom.Store.Mvcc;

/// <summary>
/// Finds the entry of a key by its hash. One writer; readers from any thread, without locks. It takes 11 to 16 bytes
/// for each key. Nothing is ever enumerated in its order (T4).
/// </summary>
/// <remarks>
/// Open addressing, in parts, so that growing copies only one small part at a time. A reader may stay in the old array of
/// a part. It then misses only keys that were born after its revision.
/// </remarks>
internal sealed class KeyTable
{
    private const int Parts = 256;

    // A slot has 32 bits of the hash, of which the lowest is set, and below them the entry. 0: it was never used.
    private const long Removed = 1;

    private readonly EntrySlab entries;
    private readonly long[][] parts = new long[Parts][];
    private readonly int[] used = new int[Parts];

    /// <param name="entries">Has the keys.</param>
    /// <param name="expected">So many keys fit without growing. More cost time only.</param>
    public KeyTable(EntrySlab entries, long expected)
    {
        this.entries = entries;
        for (int part = 0; part < Parts; part++)
        {
            parts[part] = new long[(Math.Clamp(expected, 0, 1 << 24) * 3 / (2 * Parts)) + 4];
        }
    }

    /// <summary>The entry of a key, or <see cref="EntrySlab.None"/>.</summary>
    public int Find(ReadOnlySpan<byte> key)
    {
        ulong hash = KeyEquality.Hash(key);
        long[] slots = Volatile.Read(ref parts[PartOf(hash)]);
        for (int at = Home(TagOf(hash), slots); ; at = Next(at, slots))
        {
            long slot = Volatile.Read(ref slots[at]);
            if (slot == 0)
            {
                return EntrySlab.None;
            }

            if (TagIn(slot) == TagOf(hash) && entries.KeyOf((int)slot).SequenceEqual(key))
            {
                return (int)slot;
            }
        }
    }

    /// <summary>The writer: asks the processor for the slot of a hash.</summary>
    public void Expect(ulong hash)
    {
        long[] slots = parts[PartOf(hash)];
        Prefetch.Line(in slots[Home(TagOf(hash), slots)]);
    }

    /// <summary>The writer: the entry that a key with this hash nearly always has. It reads no entry.</summary>
    public int Guess(ulong hash)
    {
        long[] slots = parts[PartOf(hash)];
        int at = Home(TagOf(hash), slots);
        while (slots[at] != 0 && TagIn(slots[at]) != TagOf(hash))
        {
            at = Next(at, slots);
        }

        return slots[at] == 0 ? EntrySlab.None : (int)slots[at];
    }

    /// <summary>The writer: adds a complete entry whose key is not here.</summary>
    public void Add(int entry)
    {
        ulong hash = KeyEquality.Hash(entries.KeyOf(entry));
        int part = PartOf(hash);
        if (used[part] >= parts[part].Length * 3L / 4)
        {
            Rebuild(part);
        }

        ref long slot = ref FreeSlot(parts[part], TagOf(hash));
        used[part] += slot == 0 ? 1 : 0;
        Volatile.Write(ref slot, SlotOf(hash, entry));
    }

    /// <summary>The writer: removes an entry that is here.</summary>
    public void Remove(int entry)
    {
        ulong hash = KeyEquality.Hash(entries.KeyOf(entry));
        long[] slots = parts[PartOf(hash)];
        int at = Home(TagOf(hash), slots);
        while (slots[at] != SlotOf(hash, entry))
        {
            at = Next(at, slots);
        }

        Volatile.Write(ref slots[at], Removed);
    }

    /// <summary>Copies the entries of a part into an array that they fill by half.</summary>
    private void Rebuild(int part)
    {
        long[] old = parts[part];
        used[part] -= old.AsSpan().Count(Removed);
        long[] slots = new long[(2 * used[part]) + 4];
        foreach (long slot in old)
        {
            if (slot is not (0 or Removed))
            {
                FreeSlot(slots, TagIn(slot)) = slot;
            }
        }

        Volatile.Write(ref parts[part], slots);
    }

    private static ref long FreeSlot(long[] slots, uint tag)
    {
        int at = Home(tag, slots);
        while (slots[at] is not (0 or Removed))
        {
            at = Next(at, slots);
        }

        return ref slots[at];
    }

    private static int PartOf(ulong hash) => (int)(hash >> 56);

    private static uint TagOf(ulong hash) => (uint)hash | 1;

    private static uint TagIn(long slot) => (uint)(slot >>> 32);

    private static long SlotOf(ulong hash, int entry) => ((long)TagOf(hash) << 32) | (uint)entry;

    private static int Home(uint tag, long[] slots) => (int)((tag * (ulong)slots.Length) >> 32);

    private static int Next(int at, long[] slots) => at + 1 < slots.Length ? at + 1 : 0;
}
