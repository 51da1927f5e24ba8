using System.Numerics;
using Loom.EntityFrameworkCore.Model;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>Computes the key of the present rows in a <see cref="RowHash"/>, or null if they match no row.</summary>
internal delegate UInt128? KeyEval(PlanRun run);

/// <summary>Finds the rows of a source by a key. That is either an integer or a Guid itself, or the hash of any values.</summary>
internal sealed class RowHash
{
    /// <summary>An entry and its bucket.</summary>
    private const int EntryBytes = 48;

    private readonly Segments<Entry> entries = new();
    private readonly RowPack pack;
    private int[] buckets = [];

    private RowHash(TableRead? read) => pack = new(read);

    public int Count => entries.Count;

    /// <summary>Returns the key for any values. Different values may share it, so each row that it finds must be tested.</summary>
    public static UInt128 KeyOf(object?[] values) => (uint)ValueEquality.Instance.GetHashCode(values);

    /// <summary>Reads a source into a hash table, which keeps the order of rows with one key.</summary>
    /// <param name="run">The run.</param>
    /// <param name="all">The rows. They must not depend on an outer row.</param>
    /// <param name="slot">Their slot.</param>
    /// <param name="keyOf">The key of such a row.</param>
    /// <param name="hold">Takes the memory for each row, and returns whether to go on.</param>
    /// <returns>The table, or null if <paramref name="hold"/> has ended the work.</returns>
    public static RowHash? Build(PlanRun run, Source all, int slot, KeyEval keyOf, Func<long, bool> hold)
    {
        RowHash table = new(run.Reads[slot]);
        foreach (object row in all(run))
        {
            run.Slots[slot] = row;
            if (keyOf(run) is not { } key)
            {
                continue;
            }

            long bytes = EntryBytes;
            table.entries.Add(new((ulong)key, (ulong)(key >> 64), table.pack.Add(row, ref bytes)));
            if (!hold(bytes))
            {
                return null;
            }
        }

        table.Link();
        return table;
    }

    /// <summary>Returns the rows with a key. Each is valid until the next.</summary>
    public IEnumerable<object> Find(UInt128 key)
    {
        for (int at = Match(Bucket(key), key); at != 0; at = Match(entries[at - 1].Next, key))
        {
            yield return pack[entries[at - 1].Row]!;
        }
    }

    /// <summary>Returns the first row with a key, or null. It is valid until the next call.</summary>
    public object? First(UInt128 key) => Match(Bucket(key), key) is not 0 and int at ? pack[entries[at - 1].Row] : null;

    private ref int Bucket(UInt128 key) =>
        ref buckets[
            HashCode.Combine((int)key, (int)(key >> 32), (int)(key >> 64), (int)(key >> 96)) & (buckets.Length - 1)
        ];

    private int Match(int at, UInt128 key)
    {
        while (at != 0 && entries[at - 1].Key != key)
        {
            at = entries[at - 1].Next;
        }

        return at;
    }

    private void Link()
    {
        buckets = new int[BitOperations.RoundUpToPowerOf2((uint)entries.Count + 1)];
        for (int i = entries.Count - 1; i >= 0; i--)
        {
            ref int first = ref Bucket(entries[i].Key);
            entries[i].Next = first;
            first = i + 1;
        }
    }

    private record struct Entry(ulong Low, ulong High, RowPack.Cell Row)
    {
        public readonly UInt128 Key => new(High, Low);

        /// <summary>The number of the next entry in the bucket, counted from 1, or 0 at its end.</summary>
        public int Next { get; set; }
    }
}
