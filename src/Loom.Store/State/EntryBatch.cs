using System.Buffers;
using System.Runtime.InteropServices;
using Loom.Store.Mvcc;

namespace Loom.Store.State;

/// <summary>Unsorted entries of any indexes, few enough to be sorted within the processor's cache. It can be used again.</summary>
internal sealed class EntryBatch : INumberedKeys
{
    private const int MaxEntries = 32_768;
    private const int MaxKeyBytes = 1_500_000;

    private readonly ArrayBufferWriter<byte> keys = new();
    private readonly List<Entry> entries = [];
    private readonly Dictionary<CatalogIndex, List<int>> numbersOf = new(ReferenceEqualityComparer.Instance);
    private ulong[] scratch = [];

    public bool IsFull => entries.Count == MaxEntries || keys.WrittenCount >= MaxKeyBytes;

    /// <summary>The result of the last <see cref="Sort"/>: a run for each index that had entries.</summary>
    public List<(CatalogIndex Index, EntryRun Run)> Runs { get; } = [];

    public void Add(CatalogIndex index, ReadOnlySpan<byte> value, ReadOnlySpan<byte> id, EntryLife life)
    {
        ref List<int>? numbers = ref CollectionsMarshal.GetValueRefOrAddDefault(numbersOf, index, out _);
        (numbers ??= []).Add(entries.Count);
        int start = keys.WrittenCount;
        IndexEntries.WriteKey(keys, value, id);
        entries.Add(new(start, keys.WrittenCount - start, life));
    }

    /// <summary>Moves the entries into <see cref="Runs"/>. Another thread than the one that has added them may call it.</summary>
    public void Sort()
    {
        if (scratch.Length < entries.Count)
        {
            scratch = new ulong[entries.Capacity];
        }

        foreach ((CatalogIndex index, List<int> numbers) in numbersOf)
        {
            KeySort.Run(this, CollectionsMarshal.AsSpan(numbers), scratch);
            EntryRun.Writer run = new(spare: []);
            numbers.ForEach(number => run.Add(KeyOf(number), entries[number].Life));
            Runs.Add((index, run.Complete()));
        }

        numbersOf.Clear();
        entries.Clear();
        keys.ResetWrittenCount();
    }

    public ReadOnlySpan<byte> KeyOf(int number) =>
        keys.WrittenSpan.Slice(entries[number].Start, entries[number].Length);

    public int Compare(int x, int y) => EntryRun.Compare(KeyOf(x), entries[x].Life, KeyOf(y), entries[y].Life);

    private readonly record struct Entry(int Start, int Length, EntryLife Life);
}
