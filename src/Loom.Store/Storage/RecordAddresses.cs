using System.Collections.Concurrent;
using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// Maps the position of each record (its revision) to its address in FASTER's log. One thread writes, and any thread
/// may read without a lock. It takes 20 to 40 bytes for each record.
/// </summary>
/// <remarks>
/// It is a hash table with open addressing. The table is split into parts, so that growing copies only one small part
/// at a time. Four consecutive records share 64 bytes, so the writer has only one cache miss for all of them. A slot
/// whose address lies below <see cref="Begin"/> is free.
/// </remarks>
internal sealed class RecordAddresses
{
    private const int Parts = 256;
    private const int Group = 4;
    private const int SubBits = 16;

    // The address of a record that was forgotten.
    private const long Nowhere = 1;

    private readonly Slot[][] parts = new Slot[Parts][];

    // The used slots of each part, counted separately for each of the four places in a group. A search stays at one
    // place, and needs a slot there that was never used in order to end.
    private readonly int[] used = new int[Parts * Group];

    // The few ids that include high bits of a sub revision, with those bits and the last address of each. KeyIn needs
    // the bits to recover the record's position from such an id.
    private readonly ConcurrentDictionary<long, (int HighSub, long Address)> folded = new(1, 0);
    private readonly PageCounts pages;
    private long begin = Nowhere + 1;

    /// <summary>Creates an empty table from the positions of records to their addresses in the record log.</summary>
    /// <param name="pageBytes">The size of a page of the log.</param>
    /// <param name="expected">The expected number of records, which fill the table to two thirds. More records only
    /// cost the time to grow.</param>
    public RecordAddresses(int pageBytes, long expected = 0)
    {
        pages = new(pageBytes);
        for (int part = 0; part < Parts; part++)
        {
            parts[part] = new Slot[((expected * 3 / (2 * Parts * Group)) + 1) * Group];
        }
    }

    /// <summary>The first address of the log. Records below it no longer exist. It never decreases.</summary>
    public long Begin
    {
        get => Volatile.Read(ref begin);
        set
        {
            Volatile.Write(ref begin, value);
            pages.DropBelow(value);
            foreach (long id in folded.Where(one => one.Value.Address < value).Select(one => one.Key))
            {
                folded.TryRemove(id, out _);
            }
        }
    }

    /// <summary>
    /// The highest position (revision and number within it) of any record that was ever added to this table. Only the
    /// writer's thread may read it.
    /// </summary>
    public RecordKey Greatest { get; private set; } = RecordKey.BeforeAll;

    /// <summary>
    /// Returns how many records lie in the same page of the record log as <paramref name="address"/>, according to this
    /// table.
    /// </summary>
    public int CountInPage(long address) => pages.Of(address);

    /// <summary>Returns the records whose addresses match a predicate. It scans the whole table.</summary>
    public List<RecordKey> FindAll(Predicate<long> isWanted)
    {
        List<RecordKey> found = [];
        for (int part = 0; part < Parts; part++)
        {
            foreach (Slot slot in Volatile.Read(ref parts[part]))
            {
                // The writer may be changing the slot, so its key is looked up again.
                if (
                    AddressIn(slot.Word) is var address
                    && address >= Begin
                    && isWanted(address)
                    && Find(KeyIn(slot)) == address
                )
                {
                    found.Add(KeyIn(slot));
                }
            }
        }

        return found;
    }

    /// <summary>
    /// Returns those of <paramref name="records"/> that still lie below the address <paramref name="until"/> of the
    /// record log, with their addresses. Records that were moved beyond it, or removed from this table, are left out.
    /// </summary>
    public IEnumerable<(RecordKey At, long Address)> Below(long until, IEnumerable<RecordKey> records) =>
        records.Select(at => (At: at, Address: Find(at))).Where(one => one.Address != 0 && one.Address < until);

    /// <summary>
    /// Returns a visitor for a scan of the record files. It adds each record to <paramref name="stubs"/> that is
    /// currently stored without its value, because that is lost.
    /// </summary>
    public StoredVisitor StubsTo(List<RecordKey> stubs) =>
        (address, at, stored) =>
        {
            if (RecordStub.Is(stored.Span) && Find(at) == address)
            {
                stubs.Add(at);
            }
        };

    /// <summary>Removes a record from the table. Only the writer's thread may call it.</summary>
    public void Forget(RecordKey key)
    {
        if (Find(key) != 0)
        {
            Set(key, Nowhere);
        }
    }

    /// <summary>
    /// Returns the address of a record in the record log, or 0 if this table does not have the record.
    /// </summary>
    /// <remarks>
    /// The record may move meanwhile, and a record that is just being set may show another record's address. So a
    /// reader that finds no intact record at the address must look it up again.
    /// </remarks>
    public long Find(RecordKey key)
    {
        (long id, ushort sub) = Split(key);
        ulong hash = Hash(id, sub);

        // Read Begin before the slot. A record moves before Begin passes it, so an address below this value cannot
        // belong to a record that has a newer address.
        long least = Begin;
        Slot[] slots = Volatile.Read(ref parts[PartOf(hash)]);
        for (int at = First(hash, id, sub, slots); ; at = Next(at, slots))
        {
            long word = Volatile.Read(ref slots[at].Word);
            if (word == 0)
            {
                return 0;
            }

            if ((ushort)word == sub && Volatile.Read(ref slots[at].Id) == id)
            {
                return AddressIn(word) >= least ? AddressIn(word) : 0;
            }
        }
    }

    /// <summary>Has the CPU fetch what <see cref="Find"/> will read for a record.</summary>
    public void Expect(RecordKey key)
    {
        (long id, ushort sub) = Split(key);
        ulong hash = Hash(id, sub);
        Slot[] slots = Volatile.Read(ref parts[PartOf(hash)]);
        Prefetch.Line(in slots[First(hash, id, sub, slots)].Id);
    }

    /// <summary>Sets or replaces the address of a record. Only the writer's thread may call it.</summary>
    public void Set(RecordKey key, long address)
    {
        (long id, ushort sub) = Split(key);
        ulong hash = Hash(id, sub);
        int part = PartOf(hash);
        Greatest = key.CompareTo(Greatest) > 0 ? key : Greatest;
        ref int count = ref used[(part * Group) + PlaceOf(id, sub)];
        if (count >= parts[part].Length / Group * 4 / 5)
        {
            Rebuild(part);
        }

        ref Slot slot = ref SlotFor(parts[part], hash, id, sub);
        count += slot.Word == 0 ? 1 : 0;
        Count(AddressIn(slot.Word), -1);
        Count(address, 1);
        if (id != key.Main && address != Nowhere)
        {
            folded[id] = (key.Sub >> SubBits, address);
        }

        Volatile.Write(ref slot.Id, id);
        Volatile.Write(ref slot.Word, (address << SubBits) | sub);
    }

    private void Count(long address, int change)
    {
        if (address >= begin)
        {
            pages.Add(address, change);
        }
    }

    /// <summary>
    /// Returns the element of the hash table that already holds the record with this packed position, or else the first
    /// free element in its probe sequence.
    /// </summary>
    private ref Slot SlotFor(Slot[] slots, ulong hash, long id, ushort sub)
    {
        int free = -1;
        for (int at = First(hash, id, sub, slots); ; at = Next(at, slots))
        {
            ref Slot slot = ref slots[at];
            if (slot.Word == 0)
            {
                return ref slots[free < 0 ? at : free];
            }

            if (slot.Id == id && (ushort)slot.Word == sub)
            {
                return ref slot;
            }

            free = free < 0 && AddressIn(slot.Word) < begin ? at : free;
        }
    }

    /// <summary>
    /// Rehashes one of the arrays into which this hash table is split. Its records fill the new array to two fifths.
    /// Readers that are in the old array can finish there.
    /// </summary>
    private void Rebuild(int part)
    {
        Span<int> counts = used.AsSpan(part * Group, Group);
        counts.Clear();
        Slot[] old = parts[part];
        for (int at = 0; at < old.Length; at++)
        {
            counts[at % Group] += AddressIn(old[at].Word) >= begin ? 1 : 0;
        }

        int most = Math.Max(Math.Max(counts[0], counts[1]), Math.Max(counts[2], counts[3]));
        Slot[] slots = new Slot[((most * 5 / 2) + 4) * Group];
        foreach (Slot slot in old)
        {
            if (AddressIn(slot.Word) >= begin)
            {
                SlotFor(slots, Hash(slot.Id, (ushort)slot.Word), slot.Id, (ushort)slot.Word) = slot;
            }
        }

        Volatile.Write(ref parts[part], slots);
    }

    /// <summary>
    /// Packs a record's position into 80 bits. Two positions collide only if their revisions differ by a multiple of
    /// 2^48. Even then, the checksum would reject the wrong record.
    /// </summary>
    private static (long Id, ushort Sub) Split(RecordKey key) =>
        (unchecked(key.Main + ((long)(key.Sub >> SubBits) << 48)), (ushort)key.Sub);

    private RecordKey KeyIn(in Slot slot)
    {
        int high = folded.GetValueOrDefault(slot.Id).HighSub;
        return new(unchecked(slot.Id - ((long)high << 48)), (high << SubBits) | (ushort)slot.Word);
    }

    /// <summary>
    /// Returns the hash that selects a group of slots. Four single writes in a row have the same hash, and so have four
    /// changes of one transaction.
    /// </summary>
    private static ulong Hash(long id, ushort sub) =>
        (sub == 0 ? (ulong)id / Group : ((ulong)id * 0xBF58476D1CE4E5B9) + ((uint)sub / Group)) * 0x9E3779B97F4A7C15;

    private static int PartOf(ulong hash) => (int)(hash >> 56);

    private static int PlaceOf(long id, ushort sub) => (int)(id + sub) & (Group - 1);

    private static int First(ulong hash, long id, ushort sub, Slot[] slots) =>
        ((int)(((uint)(hash >> 24) * (ulong)(slots.Length / Group)) >> 32) * Group) + PlaceOf(id, sub);

    private static int Next(int at, Slot[] slots) => at + Group < slots.Length ? at + Group : at % Group;

    private static long AddressIn(long word) => word >>> SubBits;

    private struct Slot
    {
        public long Id;

        /// <summary>
        /// The record's address in the high bits, and the low 16 bits of its sub revision (its position among the
        /// changes of one revision). It is 0 if the slot was never used.
        /// </summary>
        public long Word;
    }
}
