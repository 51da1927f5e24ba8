using System.Runtime.InteropServices;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>Finds the rows of a source by the hash of some values. It may return others too, so each is tested again.</summary>
/// <remarks>
/// It packs the needed columns of stored rows into a few large arrays. With objects for each row, the garbage collector would
/// take longer than the join.
/// </remarks>
internal sealed class RowHash
{
    private const int MaxChunkBytes = 64 << 10;

    /// <summary>An entry, the spare room of its list, and its bucket.</summary>
    private const int EntryBytes = 48;

    private readonly List<Entry> entries = [];

    // Each holder is a chunk of packed rows, or one row that is not packed.
    private readonly List<object> holders = [];
    private readonly TableRow? lent;
    private byte[] chunk = [];
    private int used;
    private int[] buckets = [];

    private RowHash(TableRead? packed) => lent = packed is null ? null : new(packed.Table);

    public int Count => entries.Count;

    /// <summary>Reads a source into a hash table, which keeps the order of rows with equal values.</summary>
    /// <param name="run">The run.</param>
    /// <param name="all">The rows. They must not depend on an outer row.</param>
    /// <param name="slot">Their slot.</param>
    /// <param name="values">The values of such a row.</param>
    /// <param name="hold">Takes the memory for each row, and returns whether to go on.</param>
    /// <returns>The table, or null if <paramref name="hold"/> has ended the work.</returns>
    public static RowHash? Build(PlanRun run, Source all, int slot, Eval[] values, Func<long, bool> hold)
    {
        TableRead? packed = run.Reads[slot] is { IsTarget: false } read ? read : null;
        RowHash table = new(packed);
        object?[] key = new object?[values.Length];
        foreach (object row in all(run))
        {
            run.Slots[slot] = row;
            run.Evaluate(values, key);
            long bytes = packed is null
                ? table.Add(HashOf(key), run.Keep(slot, row))
                : table.Pack(HashOf(key), (TableRow)row, packed.Columns);
            if (!hold(EntryBytes + bytes))
            {
                return null;
            }
        }

        table.Link();
        return table;
    }

    /// <summary>Returns the rows that may have these values. Each is valid until the next.</summary>
    public IEnumerable<object> Find(object?[] values)
    {
        int hash = HashOf(values);
        for (int at = buckets[hash & (buckets.Length - 1)]; at != 0; at = entries[at - 1].Next)
        {
            Entry entry = entries[at - 1];
            if (entry.Hash == hash)
            {
                object holder = holders[entry.Holder];
                yield return lent?.Lend(default, new((byte[])holder, entry.Start, entry.Length), 0) ?? holder;
            }
        }
    }

    private static int HashOf(object?[] values) => ValueEquality.Instance.GetHashCode(values);

    private long Add(int hash, object row)
    {
        entries.Add(new(hash, holders.Count, 0, 0));
        holders.Add(row);
        return 16 + Values.Weigh(row);
    }

    private long Pack(int hash, TableRow row, TableColumn[] columns)
    {
        int length = row.SizeOf(columns);
        long allocated = 0;
        if (length > chunk.Length - used)
        {
            chunk = GC.AllocateUninitializedArray<byte>(
                Math.Max(length, Math.Clamp(2 * chunk.Length, 512, MaxChunkBytes))
            );
            used = 0;
            allocated = chunk.Length;
            holders.Add(chunk);
        }

        row.CopyTo(chunk.AsSpan(used, length), columns);
        entries.Add(new(hash, holders.Count - 1, used, length));
        used += length;
        return allocated;
    }

    private void Link()
    {
        buckets = new int[System.Numerics.BitOperations.RoundUpToPowerOf2((uint)entries.Count + 1)];
        Span<Entry> all = CollectionsMarshal.AsSpan(entries);
        for (int i = all.Length - 1; i >= 0; i--)
        {
            ref int first = ref buckets[all[i].Hash & (buckets.Length - 1)];
            all[i].Next = first;
            first = i + 1;
        }
    }

    private record struct Entry(int Hash, int Holder, int Start, int Length)
    {
        /// <summary>The number of the next entry in the bucket, counted from 1, or 0 at its end.</summary>
        public int Next { get; set; }
    }
}
