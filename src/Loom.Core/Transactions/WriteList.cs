using System.Runtime.InteropServices;

namespace Loom.Store.Transactions;

/// <summary>
/// The writes of one run of a transaction's function, in their order. Each read must find the earlier writes to its key. A
/// function that inserts a thousand records would so compare half a million pairs, and a table by key spares it that.
/// </summary>
/// <remarks>The gate of the run guards it.</remarks>
internal sealed class WriteList
{
    /// <summary>Up to so many writes, a search of all is cheaper than the table.</summary>
    private const int FewWrites = 16;

    private static readonly NestedOperation Unplanned = new(new Transaction([], [], []));

    private readonly List<Operation> all = [];

    // The positions of the puts and deletes of single keys, and those of all other writes. Null until they are needed.
    private Dictionary<KeyRange, List<int>>? ofKeys;
    private List<int>? others;

    public int Count => all.Count;

    public IReadOnlyList<Operation> All => all;

    /// <summary>The one key that a write puts or deletes. It is null for a range and for a nested transaction.</summary>
    public static KeyRange? KeyOf(Operation write) =>
        write is PutOperation put ? KeyRange.Single(put.Key)
        : write is DeleteOperation { Range.IsSingle: true } delete ? delete.Range
        : null;

    public void Add(Operation write)
    {
        all.Add(write);
        Note(all.Count - 1);
    }

    /// <summary>Keeps the next position for a write that must read first.</summary>
    public void Reserve() => all.Add(Unplanned);

    /// <summary>Puts a write into the position that was reserved for it.</summary>
    public void Fill(int position, Operation write)
    {
        all[position] = write;
        Note(position);
    }

    /// <summary>Of the first <paramref name="count"/> writes, all that may change a range, in their order. It may give more.</summary>
    public ReadOnlySpan<Operation> Near(KeyRange range, int count)
    {
        if (!range.IsSingle || count <= FewWrites)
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
