using System.Runtime.InteropServices;

namespace Loom.Store.Mvcc;

/// <summary>
/// A queue of the versions that a future compaction will drop, ordered by their <i>expiry</i>: the lowest revision at
/// which a compaction drops them.
/// </summary>
/// <remarks>
/// Each version takes 16 bytes. They are kept in blocks that know their own sums, so a compaction of millions of
/// versions costs the applier only one look at each block. The queue is as long as the history in the index, and
/// shrinks with it.
/// </remarks>
internal sealed class ExpiringVersions
{
    private const int BlockLength = 1024;

    private readonly Queue<Block> blocks = new();
    private Block? newest;

    public long Versions { get; private set; }

    public long Bytes { get; private set; }

    /// <summary>
    /// Adds a version that a compaction at <paramref name="expiry"/> or later drops. The expiry must not be lower than
    /// the previous one.
    /// </summary>
    public void Add(long expiry, in RecordMark mark)
    {
        if (newest is null || newest.Count == BlockLength || expiry - newest.First > int.MaxValue)
        {
            newest = new Block(expiry);
            blocks.Enqueue(newest);
        }

        newest.Add(expiry, mark);
        Versions++;
        Bytes += mark.Bytes;
    }

    /// <summary>
    /// Returns the lowest revision at which a compaction drops at least this many bytes and versions. If there are not
    /// that many, it returns the highest revision possible.
    /// </summary>
    public long RevisionThatDrops(long bytes, long versions, int overheadBytes)
    {
        foreach (Block block in blocks)
        {
            long blockBytes = block.Sums.Bytes + (block.Sums.Records * overheadBytes);
            if (blockBytes >= bytes && block.Sums.Records >= versions)
            {
                return block.RevisionThatDrops(bytes, versions, overheadBytes);
            }

            bytes -= blockBytes;
            versions -= block.Sums.Records;
        }

        return long.MaxValue;
    }

    /// <summary>
    /// Removes the versions that a compaction at <paramref name="revision"/> drops, and returns their sums.
    /// </summary>
    public ContentSums Take(long revision)
    {
        ContentSums taken = TakeBlocks(revision);
        Versions -= taken.Records;
        Bytes -= taken.Bytes;
        return taken;
    }

    private ContentSums TakeBlocks(long revision)
    {
        ContentSums taken = default;
        while (blocks.TryPeek(out Block? block))
        {
            if (block.Last > revision)
            {
                return block.Take(revision, taken);
            }

            taken = new(
                unchecked(taken.Hash + block.Sums.Hash),
                taken.Records + block.Sums.Records,
                taken.Bytes + block.Sums.Bytes
            );
            blocks.Dequeue();
        }

        newest = null;
        return taken;
    }

    private sealed class Block
    {
        private Item[] items = new Item[16];
        private int start;

        public Block(long first)
        {
            First = first;
            Last = first;
        }

        public long First { get; }

        public long Last { get; private set; }

        public int Count { get; private set; }

        /// <summary>
        /// The hash, count and size of the versions in this block of the queue that no compaction has dropped yet.
        /// </summary>
        public ContentSums Sums { get; private set; }

        public void Add(long expiry, in RecordMark mark)
        {
            if (Count == items.Length)
            {
                Array.Resize(ref items, Math.Min(items.Length * 4, BlockLength));
            }

            items[Count++] = new Item(mark.Hash, mark.Bytes, (int)(expiry - First));
            Last = expiry;
            Sums = Sums.With(mark);
        }

        public long RevisionThatDrops(long bytes, long versions, int overheadBytes)
        {
            for (int i = start; i < Count; i++)
            {
                bytes -= items[i].Bytes + overheadBytes;
                if (bytes <= 0 && i - start + 1 >= versions)
                {
                    return First + items[i].After;
                }
            }

            return Last;
        }

        public ContentSums Take(long revision, ContentSums taken)
        {
            for (; start < Count && First + items[start].After <= revision; start++)
            {
                RecordMark mark = new(items[start].Hash, items[start].Bytes);
                taken = taken.With(mark);
                Sums = Sums.Without(mark);
            }

            return taken;
        }
    }

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Item(ulong Hash, int Bytes, int After);
}
