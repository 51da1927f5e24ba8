namespace Loom.Store.Mvcc;

/// <summary>
/// The hash table that finds the entry of a key. It has one writer, and any thread may read without locks. It takes 11
/// to 16 bytes for each key, and is never enumerated, because its order differs between replicas (rule T4).
/// </summary>
/// <remarks>
/// It uses open addressing, and is split into parts, so that growing copies only one small part at a time. A reader may
/// still be in the old array of a part. It then misses only keys that were created after its revision.
/// </remarks>
internal sealed class KeyTable
{
    private const int Parts = 256;

    // A slot has 32 bits of the hash, whose lowest is always set, and below them the entry. A slot of 0 was never used.
    private const long Removed = 1;

    private readonly EntrySlab entries;
    private readonly long[][] parts = new long[Parts][];
    private readonly int[] used = new int[Parts];

    /// <summary>Creates an empty hash table of the index's keys.</summary>
    /// <param name="entries">The slab that holds the keys.</param>
    /// <param name="expected">The number of keys that fit without growing. More only cost time.</param>
    public KeyTable(EntrySlab entries, long expected)
    {
        this.entries = entries;
        for (int part = 0; part < Parts; part++)
        {
            parts[part] = new long[(Math.Clamp(expected, 0, 1 << 24) * 3 / (2 * Parts)) + 4];
        }
    }

    /// <summary>
    /// Returns the number under which the index stores a key, or <see cref="EntrySlab.None"/> if it does not have the
    /// key.
    /// </summary>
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

    /// <summary>
    /// Prefetches the place in the hash table at which the lookup of a key with this hash starts.
    /// </summary>
    public void Expect(ulong hash)
    {
        long[] slots = parts[PartOf(hash)];
        Prefetch.Line(in slots[Home(TagOf(hash), slots)]);
    }

    /// <summary>
    /// Returns the number of the key that most likely has this hash, without reading any key to make sure.
    /// </summary>
    public int Guess(ulong hash)
    {
        long[] slots = Volatile.Read(ref parts[PartOf(hash)]);
        for (int at = Home(TagOf(hash), slots); ; at = Next(at, slots))
        {
            long slot = Volatile.Read(ref slots[at]);
            if (slot == 0 || TagIn(slot) == TagOf(hash))
            {
                return slot == 0 ? EntrySlab.None : (int)slot;
            }
        }
    }

    /// <summary>
    /// Adds the key with the number <paramref name="entry"/> to the hash table. It must be fully written to the
    /// <see cref="EntrySlab"/>, and not be in the table yet. Only the writer calls it.
    /// </summary>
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

    /// <summary>
    /// Removes the key with the number <paramref name="entry"/> from the hash table, which must have it. Only the
    /// writer calls it.
    /// </summary>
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

    /// <summary>
    /// Rehashes one of the arrays into which the hash table is split. Its keys fill the new array by half.
    /// </summary>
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
