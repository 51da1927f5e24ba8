using System.Numerics;
using Loom.Platform;
using Loom.Store.Mvcc;

namespace Loom.Store.State;

/// <summary>The keys that a rebuild has met, each stored once in the loader and known by its number there.</summary>
/// <param name="loader">Has no keys yet.</param>
/// <param name="expected">How many will probably come. More cost time only.</param>
internal sealed class FoundKeys(KeyIndex.Loader loader, long expected)
{
    // A hash table, at most half full. The low bits of a hash choose the slot. So a slot holds only the high bits, and
    // below them the key's number + 1: a search seldom fetches another key.
    private uint[] slots = new uint[BitOperations.RoundUpToPowerOf2(2 * (uint)Math.Clamp(expected, 512, 1 << 24))];
    private int count;

    private uint LowBits => (uint)slots.Length - 1;

    /// <summary>The key will be looked for soon.</summary>
    public void Expect(ReadOnlySpan<byte> key) => Prefetch.Line(in slots[Crc32C.Append(Crc32C.Start, key) & LowBits]);

    /// <summary>Number of a key; a new one gets the next.</summary>
    public int Find(ReadOnlySpan<byte> key, out bool isNew)
    {
        if (2 * count == slots.Length)
        {
            Grow();
        }

        ref uint slot = ref SlotOf(key, out uint high);
        isNew = slot == 0;
        if (isNew)
        {
            count = loader.Store(key) + 1;
            slot = high | (uint)count;
        }

        return NumberIn(slot);
    }

    /// <summary>
    /// Sorts by the eight bytes after what all keys have in common, then what those leave equal by the keys themselves.
    /// </summary>
    public int[] InKeyOrder()
    {
        int[] order = new int[count];
        ulong[] words = new ulong[count];
        int common = CommonBytes();
        for (int id = 0; id < order.Length; id++)
        {
            order[id] = id;
            words[id] = KeyBranch.Discriminator(KeyOf(id), common);
        }

        Array.Sort(words, order);
        for (int from = 0; from < order.Length; )
        {
            int to = from + 1;
            while (to < order.Length && words[to] == words[from])
            {
                to++;
            }

            if (to - from > 1)
            {
                order.AsSpan(from, to - from).Sort((a, b) => KeyOf(a).SequenceCompareTo(KeyOf(b)));
            }

            from = to;
        }

        return order;
    }

    private int CommonBytes()
    {
        int common = count == 0 ? 0 : KeyOf(0).Length;
        for (int id = 1; id < count && common > 0; id++)
        {
            common = Math.Min(common, KeyOf(0).CommonPrefixLength(KeyOf(id)));
        }

        return common;
    }

    /// <summary>The slot of a key, or the empty one that it would get.</summary>
    private ref uint SlotOf(ReadOnlySpan<byte> key, out uint high)
    {
        uint hash = Crc32C.Append(Crc32C.Start, key);
        high = hash & ~LowBits;
        for (uint place = hash; ; place++)
        {
            ref uint slot = ref slots[place & LowBits];
            if (slot == 0 || ((slot & ~LowBits) == high && KeyOf(NumberIn(slot)).SequenceEqual(key)))
            {
                return ref slot;
            }
        }
    }

    private void Grow()
    {
        slots = new uint[2 * slots.Length];
        for (int id = 0; id < count; id++)
        {
            ref uint slot = ref SlotOf(KeyOf(id), out uint high);
            slot = high | (uint)(id + 1);
        }
    }

    private int NumberIn(uint slot) => (int)(slot & LowBits) - 1;

    private ReadOnlySpan<byte> KeyOf(int id) => loader.Stored(id);
}
