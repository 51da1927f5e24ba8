using System.Buffers;
using Loom.Store.Mvcc;

namespace Loom.Store.State;

/// <summary>Sorted entries of one index, packed into leaves. It is written once, and then read once.</summary>
/// <remarks>
/// A merge fills the leaves that it has read again, so it takes no further memory. The last run of an index becomes the
/// leaves of its tree.
/// </remarks>
internal sealed class EntryRun
{
    private readonly Queue<EntryLeaf> leaves = new();
    private EntryLeaf? reading;
    private int position;
    private byte[] key = [];
    private int keyLength;

    /// <summary>The leaves that have not been read.</summary>
    public IReadOnlyCollection<EntryLeaf> Leaves => leaves;

    /// <summary>The memory of all leaves that were written.</summary>
    public long Bytes { get; private set; }

    /// <summary>The key of the entry that was read last.</summary>
    public ReadOnlySpan<byte> Key => key.AsSpan(0, keyLength);

    public EntryLife Life { get; private set; }

    public bool HasEnded { get; private set; }

    /// <summary>Compares two entries. Of those with one key, the live one comes last, as <see cref="EntryTree"/> requires.</summary>
    public static int Compare(ReadOnlySpan<byte> left, EntryLife ofLeft, ReadOnlySpan<byte> right, EntryLife ofRight) =>
        left.SequenceCompareTo(right) is not 0 and int order ? order : ofLeft.Death.CompareTo(ofRight.Death);

    /// <summary>Reads the next entry, or sets <see cref="HasEnded"/>.</summary>
    /// <param name="spare">Receives each leaf that has been read to its end.</param>
    public void MoveNext(Stack<EntryLeaf> spare)
    {
        if (reading is null || position == reading.Entries.Length)
        {
            if (reading is not null)
            {
                spare.Push(reading);
            }

            position = 0;
            HasEnded = !leaves.TryDequeue(out reading);
            if (HasEnded)
            {
                return;
            }
        }

        EntryReader entry = new(reading!.Entries[position..], key);
        _ = entry.MoveNext();
        keyLength = entry.Key.Length;
        Life = entry.Life;
        position = reading.Entries.Length - entry.Rest.Length;
    }

    /// <summary>Packs entries into a new run. They must be added in their order.</summary>
    /// <param name="spare">Leaves to fill before any is allocated.</param>
    internal sealed class Writer(Stack<EntryLeaf> spare)
    {
        private readonly EntryRun run = new();
        private readonly ArrayBufferWriter<byte> draft = new(2 * EntryLeaf.FullBytes);

        public void Add(ReadOnlySpan<byte> key, EntryLife life)
        {
            int before = draft.WrittenCount;
            EntryLeaf.Write(draft, key, shared: before == 0 ? 0 : key.CommonPrefixLength(run.Key), life);
            if (before > 0 && draft.WrittenCount > EntryLeaf.RoomyBytes)
            {
                EndLeaf(before);
                EntryLeaf.Write(draft, key, shared: 0, life);
            }

            // The buffer ends up large enough to read each key of the run into it.
            if (run.key.Length < key.Length)
            {
                run.key = new byte[key.Length];
            }

            key.CopyTo(run.key);
            run.keyLength = key.Length;
        }

        /// <summary>Returns the run, which must have an entry.</summary>
        public EntryRun Complete()
        {
            EndLeaf(draft.WrittenCount);
            return run;
        }

        private void EndLeaf(int length)
        {
            EntryLeaf leaf = spare.TryPop(out EntryLeaf? used) ? used : new();
            leaf.Assign(draft.WrittenSpan[..length]);
            run.leaves.Enqueue(leaf);
            run.Bytes += leaf.MemoryBytes;
            draft.ResetWrittenCount();
        }
    }
}
