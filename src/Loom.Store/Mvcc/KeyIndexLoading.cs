using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Loom.Store.Mvcc;

// Building an index at once from keys in order, bottom-up: a million keys in a fraction of what inserting them takes.
internal sealed partial class KeyIndex
{
    /// <summary>
    /// Gathers keys in any order. Then each is added in ascending order with all its versions, or dropped, and the index
    /// is complete. One thread.
    /// </summary>
    internal sealed class Loader
    {
        // Room in every node, or the first random inserts would split all of them.
        private const int Fill = KeyNode.Width * 3 / 4;

        private readonly KeyIndex index;
        private readonly List<KeyBranch> open = [];
        private readonly List<RetiredBlock> left = [];
        private readonly List<int> found = [];
        private KeyLeaf leaf;

        /// <param name="expectedKeys">How many keys will probably come. More cost time only.</param>
        public Loader(long expectedKeys)
        {
            index = new(expectedKeys);
            leaf = new(index.building);
        }

        /// <summary>The key will be looked for soon.</summary>
        public void Expect(ReadOnlySpan<byte> key) => index.table.Expect(KeyEquality.Hash(key));

        /// <summary>The entry will be read soon.</summary>
        public void Expect(int entry) => index.entries.Expect(entry);

        /// <summary>The entry of a key. A new key is stored where the index will keep it.</summary>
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

        public ReadOnlySpan<byte> KeyOf(int entry) => index.entries.KeyOf(entry);

        /// <summary>The state of an entry. Until the key is added, it is the caller's.</summary>
        public ref KeyState Draft(int entry) => ref index.entries[entry];

        /// <summary>All entries, by their keys.</summary>
        public ReadOnlySpan<int> InKeyOrder()
        {
            Span<int> order = CollectionsMarshal.AsSpan(found);
            Sort(order, new ulong[order.Length], rounds: 4);
            return order;
        }

        /// <summary>Gives back a key that is not to be added.</summary>
        public void Drop(int entry)
        {
            index.table.Remove(entry);
            index.entries.Free(entry);
        }

        /// <summary>A key above every one added before, and its versions, oldest first; at least one.</summary>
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

        /// <summary>The published index; this loader is used up.</summary>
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
                while (index.top is KeyBranch { Count: 1 } lonely)
                {
                    index.top = lonely.Children[0]!;
                }
            }

            index.changed = true;
            index.Publish();
            return index;
        }

        /// <summary>
        /// Sorts by the eight bytes after what all keys have in common, and then each run that those leave equal. To
        /// compare two keys costs two cache misses, so that is left for the end.
        /// </summary>
        private void Sort(Span<int> order, Span<ulong> words, int rounds)
        {
            if (rounds == 0 || order.Length < 8)
            {
                order.Sort((a, b) => KeyOf(a).SequenceCompareTo(KeyOf(b)));
                return;
            }

            int common = int.MaxValue;
            foreach (int entry in order)
            {
                common = Math.Min(common, KeyOf(order[0]).CommonPrefixLength(KeyOf(entry)));
            }

            for (int i = 0; i < order.Length; i++)
            {
                words[i] = KeyBranch.Discriminator(KeyOf(order[i]), common);
            }

            words.Sort(order);
            for (int from = 0, count; from < order.Length; from += count)
            {
                count = words[from..].IndexOfAnyExcept(words[from]) is > 0 and int run ? run : order.Length - from;
                if (count > 1)
                {
                    Sort(order.Slice(from, count), words.Slice(from, count), rounds - 1);
                }
            }
        }

        /// <summary>Hangs a finished node into the open branch above it.</summary>
        private void Close(KeyNode node, int level)
        {
            if (level == open.Count)
            {
                open.Add(new(index.building));
            }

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
