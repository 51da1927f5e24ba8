using System.Collections.Concurrent;
using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// Where each record stands in the log. One writer; readers from any thread, without locks. It takes 20 to 40 bytes
/// for each record, and grows with them.
/// </summary>
/// <remarks>
/// A hash table with open addressing, in parts, so that growing copies only one small part at a time. Four records
/// that follow each other share 64 bytes: the writer misses the processor's cache once for all of them. A slot whose
/// address lies below <see cref="Begin"/> is free.
/// </remarks>
internal sealed class RecordAddresses
{
    private const int Parts = 256;
    private const int Group = 4;
    private const int SubBits = 16;

    // The address of a record that was forgotten.
    private const long Nowhere = 1;

    private readonly Slot[][] parts = new Slot[Parts][];

    // Of each place in a group apart: a search stays at one place, and must meet a slot that was never used.
    private readonly int[] used = new int[Parts * Group];

    // The few ids that hold high bits of a sub revision, with the last address of each: only they lead back to the key.
    private readonly ConcurrentDictionary<long, (int HighSub, long Address)> folded = new(1, 0);
    private readonly PageCounts pages;
    private long begin = Nowhere + 1;

    /// <param name="pageBytes">Of the log.</param>
    /// <param name="expected">So many records fill it to two thirds. More cost time only.</param>
    public RecordAddresses(int pageBytes, long expected = 0)
    {
        pages = new(pageBytes);
        for (int part = 0; part < Parts; part++)
        {
            parts[part] = new Slot[((expected * 3 / (2 * Parts * Group)) + 1) * Group];
        }
    }

    /// <summary>Where the log begins: what stood below is gone. It only rises.</summary>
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

    /// <summary>The writer: no record above this one was ever set.</summary>
    public RecordKey Greatest { get; private set; } = RecordKey.BeforeAll;

    /// <summary>How many records stand in the page of an address.</summary>
    public int CountInPage(long address) => pages.Of(address);

    /// <summary>The records at some addresses. It walks the whole table.</summary>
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

    /// <summary>Those of the records that have not moved to an address from <paramref name="until"/> on, and are not forgotten.</summary>
    public IEnumerable<(RecordKey At, long Address)> Below(long until, IEnumerable<RecordKey> records) =>
        records.Select(at => (At: at, Address: Find(at))).Where(one => one.Address != 0 && one.Address < until);

    /// <summary>For a scan: gathers the records that are stored as stubs.</summary>
    public StoredVisitor StubsTo(List<RecordKey> stubs) =>
        (address, at, stored) =>
        {
            if (RecordStub.Is(stored.Span) && Find(at) == address)
            {
                stubs.Add(at);
            }
        };

    /// <summary>The writer: a record is not there any more.</summary>
    public void Forget(RecordKey key)
    {
        if (Find(key) != 0)
        {
            Set(key, Nowhere);
        }
    }

    /// <summary>The address of a record; 0: there is none.</summary>
    /// <remarks>
    /// The record may move meanwhile, and one that is just being set may show another's address. So a reader that finds
    /// no intact record there asks again.
    /// </remarks>
    public long Find(RecordKey key)
    {
        (long id, ushort sub) = Split(key);
        ulong hash = Hash(id, sub);

        // The begin first: a record moves before the begin passes it, so an address below this one has no successor.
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

    /// <summary>The writer: a record stands at an address, for the first time or instead of an older one.</summary>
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

    /// <summary>The slot that a record has; else the first free one on its way.</summary>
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

    /// <summary>Copies what is not free into an array that it fills to two fifths. Readers stay in the old one.</summary>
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
    /// A key in 80 bits. Two keys give the same only if their revisions differ by a multiple of 2^48. Even then the
    /// checksum would refuse the other one's record.
    /// </summary>
    private static (long Id, ushort Sub) Split(RecordKey key) =>
        (unchecked(key.Main + ((long)(key.Sub >> SubBits) << 48)), (ushort)key.Sub);

    private RecordKey KeyIn(in Slot slot)
    {
        int high = folded.GetValueOrDefault(slot.Id).HighSub;
        return new(unchecked(slot.Id - ((long)high << 48)), (high << SubBits) | (ushort)slot.Word);
    }

    /// <summary>The same for four single writes in a row, and for four changes of one transaction.</summary>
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

        /// <summary>The address, and below it the low bits of the sub revision. 0: never used.</summary>
        public long Word;
    }
}
