using Loom.Store.Mvcc;
using NUnit.Framework;

namespace Loom.Store.Tests.Mvcc;

internal sealed class TailSlabTests
{
    [Test]
    public void Tails_that_grow_in_all_records_reuse_their_memory()
    {
        Random random = new(1);
        TailSlab slab = new();
        int[] blocks = [.. Enumerable.Repeat(TailSlab.None, 30)];
        foreach (int length in (int[])[.. Enumerable.Range(0, 200), 5000, 10_000, 20_000, TailValue.MaxTailBytes])
        {
            byte[][] tails = Array.ConvertAll(blocks, _ => random.GetItems("\0a00"u8, length));
            for (int i = 0; i < blocks.Length; i++)
            {
                _ = slab.Free(blocks[i]);
                blocks[i] = slab.Add(tails[i]);
            }

            Assert.That(blocks.Select((block, i) => slab.Read(block).SequenceEqual(tails[i])), Is.All.True);
        }

        Assert.That(slab.Bytes, Is.LessThan(1.2 * slab.UsedBytes));
        Array.ForEach(blocks, block => slab.Free(block));
        Assert.That(slab.UsedBytes, Is.Zero);
    }
}
