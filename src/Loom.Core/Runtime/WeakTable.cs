using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Loom.Core.Runtime;

/// <summary>Attaches a struct to each of many short-lived objects, without keeping them alive. Safe from any thread.</summary>
/// <remarks>
/// A <see cref="ConditionalWeakTable{TKey, TValue}"/> would allocate an object for each entry, and its dependent handles
/// slow each garbage collection. This table holds weak handles, and reuses those of collected objects. It has no finalizer,
/// so it must live as long as the process.
/// </remarks>
internal sealed class WeakTable<T>
    where T : struct
{
    private const int ShardCount = 32;

    private readonly Shard[] shards = [.. Enumerable.Range(0, ShardCount).Select(_ => new Shard())];

    /// <summary>The number of entries, including those of objects that are gone and not yet noticed.</summary>
    public int Count => shards.Sum(shard => shard.Count);

    public void Set(object owner, T value)
    {
        int hash = RuntimeHelpers.GetHashCode(owner);
        shards[hash % ShardCount].Set(owner, hash / ShardCount, value);
    }

    public T? Find(object owner)
    {
        int hash = RuntimeHelpers.GetHashCode(owner);
        return shards[hash % ShardCount].Find(owner, hash / ShardCount);
    }

    private struct Entry
    {
        public WeakGCHandle<object> Owner;
        public int Hash;

        /// <summary>The position of the next entry in the same bucket, plus one. It is 0 at the end.</summary>
        public int Next;
        public T Value;
    }

    /// <summary>
    /// A list of entries that are only appended, with a hash table that is filled when someone searches. Most objects are
    /// never searched for, and the random accesses of a hash table would double the cost of adding them.
    /// </summary>
    private sealed class Shard
    {
        private const int MinCapacity = 64;

        private readonly Lock gate = new();
        private Entry[] entries = new Entry[MinCapacity];
        private int[] buckets = new int[MinCapacity];
        private int linkedCount;
        private int sweptAtCollection;

        public int Count { get; private set; }

        public void Set(object owner, int hash, T value)
        {
            lock (gate)
            {
                if (Count == entries.Length)
                {
                    MakeRoom();
                }

                ref Entry entry = ref entries[Count++];
                if (entry.Owner.IsAllocated)
                {
                    entry.Owner.SetTarget(owner);
                }
                else
                {
                    entry.Owner = new(owner);
                }

                entry.Hash = hash;
                entry.Value = value;
            }
        }

        public T? Find(object owner, int hash)
        {
            lock (gate)
            {
                return PositionOf(owner, hash) is >= 0 and int position ? entries[position].Value : null;
            }
        }

        /// <summary>Returns the newest entry of an object, or -1.</summary>
        private int PositionOf(object owner, int hash)
        {
            while (linkedCount < Count)
            {
                ref int bucket = ref buckets[entries[linkedCount].Hash & (buckets.Length - 1)];
                entries[linkedCount].Next = bucket;
                bucket = ++linkedCount;
            }

            int position = buckets[hash & (buckets.Length - 1)] - 1;
            while (position >= 0 && !IsOf(ref entries[position], owner, hash))
            {
                position = entries[position].Next - 1;
            }

            return position;
        }

        private static bool IsOf(ref Entry entry, object owner, int hash) =>
            entry.Hash == hash && entry.Owner.TryGetTarget(out object? target) && ReferenceEquals(target, owner);

        /// <summary>Leaves the table at least a quarter empty, so that this work is constant for each added entry.</summary>
        private void MakeRoom()
        {
            int collections = GC.CollectionCount(0);
            int collectionsWhileFilling = collections - sweptAtCollection;
            sweptAtCollection = collections;
            Sweep();

            // An object stays until the next collection. So a table that is filled once for each collection is in use.
            bool isOversized = Count < entries.Length / 8 && collectionsWhileFilling > 4;
            if (Count > entries.Length / 4 * 3)
            {
                Resize(2 * entries.Length);
            }
            else if (isOversized && entries.Length > MinCapacity)
            {
                Resize(entries.Length / 2);
            }
        }

        /// <summary>Moves one entry for each living object to the front. The others stay behind them, to lend their handles.</summary>
        private void Sweep()
        {
            int formerCount = Count;
            Count = 0;
            linkedCount = 0;
            Array.Clear(buckets);
            for (int position = 0; position < formerCount; position++)
            {
                Entry entry = entries[position];
                if (!entry.Owner.TryGetTarget(out object? owner))
                {
                    continue;
                }

                if (PositionOf(owner, entry.Hash) is >= 0 and int earlier)
                {
                    entries[earlier].Value = entry.Value;
                }
                else
                {
                    entries[position] = entries[Count];
                    entries[Count++] = entry;
                }
            }
        }

        private void Resize(int capacity)
        {
            for (int position = capacity; position < entries.Length; position++)
            {
                entries[position].Owner.Dispose();
            }

            Array.Resize(ref entries, capacity);
            buckets = new int[capacity];
            linkedCount = 0;
        }
    }
}
