using System.Runtime.InteropServices;

namespace Loom.Store.Transactions;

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
        if (!range.IsSingle || count <= MaxWritesWithoutTable)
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

        List<int>? ofKey = ofKeys.GetValueOrDefault(range);
        return ofKey is null && others!.Count == 0 ? [] : At(others!.Concat(ofKey ?? []), count);
    }

    private Operation[] At(IEnumerable<int> positions, int count) =>
        [.. positions.Where(position => position < count).Order().Select(position => all[position])];

    /// <summary>
    /// Adds the transaction's write at a position to the hash table that finds writes by their key, if that table
    /// exists.
    /// </summary>
    private void Note(int position)
    {
        if (ofKeys is null || ReferenceEquals(all[position], Unplanned))
        {
            return;
        }

        List<int> positions = KeyOf(all[position]) is { } key
            ? CollectionsMarshal.GetValueRefOrAddDefault(ofKeys, key, out _) ??= new(1)
            : others!;
        positions.Add(position);
    }
}
