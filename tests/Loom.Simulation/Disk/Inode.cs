using System.Runtime.InteropServices;

namespace Loom.Simulation.Disk;

/// <summary>
/// A file of the <see cref="SimulatedDisk"/>: what a reader sees, and what a power loss may bring back. A block that was
/// never written takes no memory.
/// </summary>
internal sealed class Inode(int number)
{
    public const int BlockBytes = 4096;

    // The arrays of blocks that a flush made needless. Nothing else refers to them.
    private readonly Stack<byte[]> spare = [];
    private readonly List<byte[]?> blocks = [];

    public int Number => number;

    public long Length { get; private set; }

    public long DurableLength { get; private set; }

    /// <summary>Blocks written since the last flush, with what they durably hold (null: nothing, zeros).</summary>
    public SortedDictionary<int, byte[]?> Unflushed { get; } = [];

    /// <summary>
    /// Blocks whose flush failed, with what they durably hold: the page cache calls them clean and shows their new content,
    /// but no flush writes them any more.
    /// </summary>
    public SortedDictionary<int, byte[]?> Lost { get; } = [];

    public void Read(long offset, Span<byte> buffer)
    {
        while (buffer.Length > 0)
        {
            int at = (int)(offset % BlockBytes);
            int count = Math.Min(buffer.Length, BlockBytes - at);
            if (Find((int)(offset / BlockBytes)) is { } block)
            {
                block.AsSpan(at, count).CopyTo(buffer);
            }
            else
            {
                buffer[..count].Clear();
            }

            buffer = buffer[count..];
            offset += count;
        }
    }

    public void Write(long offset, ReadOnlySpan<byte> bytes)
    {
        Touch(offset, bytes.Length);
        Overwrite(offset, bytes);
        Length = Math.Max(Length, offset + bytes.Length);
    }

    /// <summary>Past the page cache: a flush does not know of it.</summary>
    public void Overwrite(long offset, ReadOnlySpan<byte> bytes)
    {
        while (bytes.Length > 0)
        {
            int number = (int)(offset / BlockBytes);
            int at = (int)(offset % BlockBytes);
            int count = Math.Min(bytes.Length, BlockBytes - at);
            if (Find(number) is not null || bytes[..count].ContainsAnyExcept((byte)0))
            {
                bytes[..count].CopyTo(Block(number)[at..]);
            }

            bytes = bytes[count..];
            offset += count;
        }
    }

    /// <summary>The content of a block, to be changed in place.</summary>
    public Span<byte> Block(int number)
    {
        if (number >= blocks.Count)
        {
            CollectionsMarshal.SetCount(blocks, number + 1);
        }

        return blocks[number] ??= new byte[BlockBytes];
    }

    public void SetLength(long length)
    {
        if (length < Length)
        {
            Touch(length, Length - length);
            ClearFrom(length);
        }

        Length = length;
    }

    public void Flush()
    {
        foreach (byte[]? old in Unflushed.Values)
        {
            if (old is not null && spare.Count < 16)
            {
                spare.Push(old);
            }
        }

        Unflushed.Clear();
        DurableLength = Length;
    }

    /// <summary>What a flush that fails leaves.</summary>
    public void DropUnflushed()
    {
        foreach ((int block, byte[]? old) in Unflushed)
        {
            Lost.TryAdd(block, old);
        }

        Unflushed.Clear();
    }

    /// <summary>After a power loss: all that is there is durable, and nothing stands behind the end.</summary>
    public void Settle(bool keepsNewLength)
    {
        Unflushed.Clear();
        Lost.Clear();
        CutDurably(keepsNewLength ? Length : DurableLength);
    }

    public void CutDurably(long length)
    {
        ClearFrom(length);
        Length = DurableLength = length;
    }

    public Inode Copy()
    {
        Inode copy = new(Number) { Length = Length, DurableLength = DurableLength };
        copy.blocks.AddRange(blocks.Select(b => b?.ToArray()));
        foreach ((int block, byte[]? old) in Unflushed)
        {
            copy.Unflushed[block] = old?.ToArray();
        }

        foreach ((int block, byte[]? old) in Lost)
        {
            copy.Lost[block] = old?.ToArray();
        }

        return copy;
    }

    private byte[]? Find(int number) => number < blocks.Count ? blocks[number] : null;

    /// <summary>Remembers what the blocks durably hold, before they are changed.</summary>
    private void Touch(long offset, long count)
    {
        for (int block = (int)(offset / BlockBytes); block * (long)BlockBytes < offset + count; block++)
        {
            if (Lost.Remove(block, out byte[]? lost))
            {
                Unflushed[block] = lost;
            }
            else if (!Unflushed.ContainsKey(block))
            {
                Unflushed[block] = block * (long)BlockBytes < DurableLength ? PutAside(block) : null;
            }
        }
    }

    /// <summary>The reader's block is a copy from now on.</summary>
    private byte[]? PutAside(int number)
    {
        byte[]? old = Find(number);
        if (old is not null)
        {
            byte[] copy = spare.TryPop(out byte[]? free) ? free : new byte[BlockBytes];
            old.CopyTo(copy, 0);
            blocks[number] = copy;
        }

        return old;
    }

    private void ClearFrom(long length)
    {
        int next = (int)((length + BlockBytes - 1) / BlockBytes);
        if (length % BlockBytes != 0 && Find(next - 1) is { } last)
        {
            last.AsSpan((int)(length % BlockBytes)).Clear();
        }

        if (next < blocks.Count)
        {
            CollectionsMarshal.SetCount(blocks, next);
        }
    }
}
