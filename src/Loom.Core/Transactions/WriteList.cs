using System.Runtime.InteropServices;

namespace Loom.Core.Transactions;

/// <summary>Holds the writes of one run of a transaction's function, in their order.</summary>
/// <remarks>
/// Each read must find the earlier writes to its key. With a plain list, a function that inserts a thousand records
/// would make half a million comparisons, so a long list also gets a table by key. The lock
/// <see cref="TransactionReads.Gate"/> guards this object.
/// </remarks>
internal sealed class WriteList
{
    /// <summary>
    /// Up to this many writes in a transaction, a linear search for those of a key is cheaper than a hash table.
    /// </summary>
    private const int MaxWritesWithoutTable = 16;

    private static readonly NestedOperation Unplanned = new(new Transaction([], [], []));

    private readonly List<Operation> all = [];

    // The table: the positions of the puts and deletes of each single key, and the positions of all other writes. Both
    // are null until a read needs them.
    private Dictionary<KeyRange, List<int>>? ofKeys;
    private List<int>? others;

    // The keys of the table in their order. It is null until a read of a range needs it.
    private SortedKeys? sorted;

    // What the writes mean for each index that was queried, by the map's name and the index's id.
    private Dictionary<(KeyRange Map, string? Index), WrittenEntries>? entries;

    public int Count => all.Count;

    public IReadOnlyList<Operation> All => all;

    /// <summary>
    /// Returns the one key that a write puts or deletes, or null for a range delete or a nested transaction.
    /// </summary>
    public static KeyRange? KeyOf(Operation write)
    {
        if (write is PutOperation put)
        {
            return KeyRange.Single(put.Key);
        }

        return write is DeleteOperation { Range.IsSingle: true } delete ? delete.Range : null;
    }

    public void Add(Operation write)
    {
        all.Add(write);
        Note(all.Count - 1);
    }

    /// <summary>Reserves the next position for a write that is not known yet, because it must read first.</summary>
    public void Reserve() => all.Add(Unplanned);

    /// <summary>Puts a write into the position that was reserved for it.</summary>
    public void Fill(int position, Operation write)
    {
        all[position] = write;
        Note(position);
    }

    /// <summary>
    /// Returns those of the first <paramref name="count"/> writes that may change a range, in their order. The result
    /// may include other writes too.
    /// </summary>
    public ReadOnlySpan<Operation> Near(KeyRange range, int count)
    {
        if (count <= MaxWritesWithoutTable)
        {
            return CollectionsMarshal.AsSpan(all)[..Math.Min(count, all.Count)];
        }

        if (ofKeys is null)
        {
            ofKeys = [];
            others = [];
            for (int position = 0; position < all.Count; position++)
            {
                Note(position);
            }
        }

        if (!range.IsSingle)
        {
            sorted ??= SortedKeys.Of(ofKeys.Keys.Select(key => key.Start));
            return At(others!.Concat(sorted.In(range).SelectMany(key => ofKeys[KeyRange.Single(key)])), count);
        }

        List<int>? ofKey = ofKeys.GetValueOrDefault(range);
        return ofKey is null && others!.Count == 0 ? [] : At(others!.Concat(ofKey ?? []), count);
    }

    /// <summary>Returns the entries of an index after the first <paramref name="count"/> writes.</summary>
    /// <param name="before">The entries before the first write. They must be the same in each call for an index.</param>
    /// <param name="count">How many writes the caller sees.</param>
    public WrittenEntries EntriesAfter(WrittenEntries before, int count)
    {
        WrittenEntries? last = entries?.GetValueOrDefault(NameOf(before));
        WrittenEntries start = last is not null && last.Position <= count ? last : before with { Position = 0 };
        if (start.Position == count)
        {
            return start;
        }

        Operation[] further = OwnWrites.Within(
            before.Keys.Records,
            CollectionsMarshal.AsSpan(all)[start.Position..count]
        );

        // The function of an update may run a query while its own write is still missing. No later query may build on
        // entries with such a gap.
        bool hasGap = all.FindIndex(start.Position, count - start.Position, IsUnplanned) >= 0;
        WrittenEntries after = start.After(further) with { Position = hasGap ? -1 : count };
        Keep(after);
        return after;
    }

    /// <summary>Lets later calls of <see cref="EntriesAfter"/> build on these entries, unless newer ones are kept.</summary>
    public void Keep(WrittenEntries known)
    {
        entries ??= [];
        if (known.Position >= (entries.GetValueOrDefault(NameOf(known))?.Position ?? 0))
        {
            entries[NameOf(known)] = known;
        }
    }

    private static (KeyRange Map, string? Index) NameOf(WrittenEntries known) =>
        (KeyRange.Single(known.Keys.Name), known.Index);

    private static bool IsUnplanned(Operation write) => ReferenceEquals(write, Unplanned);

    private Operation[] At(IEnumerable<int> positions, int count) =>
        [.. positions.Where(position => position < count).Distinct().Order().Select(position => all[position])];

    /// <summary>
    /// Adds the transaction's write at a position to the hash table that finds writes by their key, if that table
    /// exists.
    /// </summary>
    private void Note(int position)
    {
        if (ofKeys is not null)
        {
            Note(position, all[position]);
        }
    }

    private void Note(int position, Operation write)
    {
        if (write is NestedOperation { Transaction: var nested })
        {
            foreach (Operation inner in nested.Success.Concat(nested.Failure))
            {
                Note(position, inner);
            }
        }
        else if (KeyOf(write) is { } key)
        {
            List<int> positions = CollectionsMarshal.GetValueRefOrAddDefault(ofKeys!, key, out _) ??= new(1);
            positions.Add(position);
            sorted = sorted?.Add(key.Start);
        }
        else
        {
            others!.Add(position);
        }
    }
}
