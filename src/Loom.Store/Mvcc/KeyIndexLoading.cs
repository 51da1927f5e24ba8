using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Loom.Store.Mvcc;

// This part builds a whole index bottom-up from sorted keys, in a fraction of the time that inserting them would take.
internal sealed partial class KeyIndex
{
    /// <summary>
    /// Builds an index on one thread. First <see cref="Find"/> collects the keys in any order. Then each is added with
    /// all its versions, in ascending order, or dropped. <see cref="Complete"/> returns the index.
    /// </summary>
    internal sealed class Loader : INumberedKeys
    {
        // Leave room in every node, or the first random inserts would split all of them.
        private const int Fill = KeyNode.Width * 3 / 4;

        private readonly KeyIndex index;
        private readonly List<KeyBranch> open = [];
        private readonly List<RetiredBlock> left = [];
        private readonly List<int> found;
        private KeyLeaf leaf;

        /// <summary>
        /// Creates a loader with room for <paramref name="expectedKeys"/>. More keys only cost time to grow.
        /// </summary>
        public Loader(long expectedKeys)
        {
            index = new(expectedKeys);
            found = new((int)Math.Clamp(expectedKeys, 0, 1 << 24));
            leaf = new(index.building);
        }

        /// <summary>Prefetches the table's slot for a key that will be looked up soon.</summary>
        public void Expect(ReadOnlySpan<byte> key) => index.table.Expect(KeyEquality.Hash(key));

        /// <summary>
        /// Prefetches the memory of the key with the number <paramref name="entry"/>, which will be read soon.
        /// </summary>
        public void Expect(int entry) => index.entries.Expect(entry);

        /// <summary>
        /// Returns the number under which the index stores a key (its entry). A new key is stored at once, where the
        /// index will keep it.
        /// </summary>
        public int Find(ReadOnlySpan<byte> key, out bool isNew)
        {
            int entry = index.table.Find(key);
            isNew = entry == EntrySlab.None;
            if (isNew)
            {
                entry = index.entries.Add(key, default);
                index.table.Add(entry);
                found.Add(entry);
            }

            return entry;
        }

        /// <summary>The newest tails of the new index, which the caller fills.</summary>
        public TailSlab Tails => index.tails;

        /// <inheritdoc cref="KeyIndex.KeyBytes"/>
        public long KeyBytes => index.KeyBytes;

        /// <summary>The secondary indexes of the new index, which the caller fills.</summary>
        public SecondaryIndexes Secondary => index.Secondary;

        /// <inheritdoc cref="EntrySlab.TailOf"/>
        public ref int TailOf(int entry) => ref index.entries.TailOf(entry);

        public ReadOnlySpan<byte> KeyOf(int number) => index.entries.KeyOf(number);

        public int Compare(int x, int y) => KeyOf(x).SequenceCompareTo(KeyOf(y));

        /// <summary>
        /// Returns a reference to the stored versions of the key with the number <paramref name="entry"/>. The caller
        /// may use them as scratch space until it adds the key.
        /// </summary>
        public ref KeyState Draft(int entry) => ref index.entries[entry];

        /// <summary>
        /// Returns the numbers of all keys that were collected for the new index, in the order of the keys.
        /// </summary>
        public ReadOnlySpan<int> InKeyOrder()
        {
            Span<int> order = CollectionsMarshal.AsSpan(found);
            KeySort.Run(this, order, new ulong[order.Length]);
            return order;
        }

        /// <summary>
        /// Frees the memory of a key that was collected but will not be added to the index. <paramref name="entry"/> is
        /// the key's number.
        /// </summary>
        public void Drop(int entry)
        {
            index.table.Remove(entry);
            index.entries.Free(entry);
        }

        /// <summary>
        /// Adds the key with the number <paramref name="entry"/> to the index, with at least one version, oldest first.
        /// The key must be above all that were added before.
        /// </summary>
        public void Add(int entry, ReadOnlySpan<KeyVersion> versions)
        {
            KeyVersion head = versions[^1];
            ref KeyState state = ref index.entries[entry];
            state = new()
            {
                Head = new(head.At, head.IsDeleted),
                Create = head.Create,
                Version = head.Version,
                Mark = head.Mark,
            };
            if (versions.Length > 1)
            {
                foreach (ref readonly KeyVersion version in versions[..^1])
                {
                    state.Older = index.histories.Append(
                        state.Older,
                        state.OlderCount++,
                        new(version.At, version.IsDeleted),
                        left
                    );
                }

                // This index has no readers yet.
                left.ForEach(index.histories.Free);
                left.Clear();
            }

            if (head.At.CompareTo(index.newest) > 0)
            {
                index.newest = head.At;
            }

            Debug.Assert(
                leaf.Count == 0 || index.KeyOf(leaf, leaf.Count - 1).SequenceCompareTo(KeyOf(entry)) < 0,
                "keys come in ascending order"
            );
            leaf.Insert(leaf.Count, entry);
            leaf.Live += head.IsDeleted ? 0 : 1;
            leaf.LiveSince = Math.Max(leaf.LiveSince, head.At.Main);
            if (state.HasHistory)
            {
                index.withHistory.Enqueue(entry);
            }

            if (leaf.Count == Fill)
            {
                Close(leaf, 0);
                leaf = new(index.building);
            }
        }

        /// <summary>Publishes and returns the index. The loader cannot be used afterwards.</summary>
        public KeyIndex Complete()
        {
            if (open.Count == 0)
            {
                index.top = leaf;
            }
            else
            {
                if (leaf.Count > 0)
                {
                    Close(leaf, 0);
                }

                // A level that has just been closed lies below another one, so the last is never empty.
                for (int level = 0; level < open.Count - 1; level++)
                {
                    if (open[level].Count > 0)
                    {
                        open[level].Discriminate(index.entries);
                        Close(open[level], level + 1);
                    }
                }

                open[^1].Discriminate(index.entries);
                index.top = open[^1];
            }

            // The top node is never closed, and so keeps the stamp that a new index has for it.
            index.Restamp(index.top);
            index.ShortenTree();
            index.changed = true;
            index.Publish();
            return index;
        }

        /// <summary>
        /// Adds a finished node to the parent that is being filled at this level, while the tree is built from the
        /// leaves up.
        /// </summary>
        private void Close(KeyNode node, int level)
        {
            if (level == open.Count)
            {
                open.Add(new(index.building));
            }

            node.Stamp = index.stamps.Add();
            index.Restamp(node);
            KeyBranch branch = open[level];
            branch.Insert(branch.Count, FirstKey(node), node);
            branch.Live += node.Live;
            branch.LiveSince = Math.Max(branch.LiveSince, node.LiveSince);
            if (branch.Count == Fill)
            {
                branch.Discriminate(index.entries);
                open[level] = new(index.building);
                Close(branch, level + 1);
            }
        }
    }
}
