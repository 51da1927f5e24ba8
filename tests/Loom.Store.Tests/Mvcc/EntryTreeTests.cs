using System.Text;
using Loom.Store.Mvcc;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Mvcc;

/// <summary>The tree of an index's entries equals a plain list at each revision.</summary>
internal sealed class EntryTreeTests
{
    /// <summary>Few keys have entries in many leaves, and long ones make a deep tree.</summary>
    [TestCase(3, 0)]
    [TestCase(3000, 40)]
    [TestCase(1000, 1500, Category = Tier.Slow)]
    [Category(Tier.Slow)]
    public void Random_changes_and_compactions_leave_each_revision_right(int keyCount, int maxPadding)
    {
        Random random = new(keyCount);
        byte[][] keys =
        [
            .. Enumerable
                .Range(0, keyCount)
                .Select(i =>
                    Encoding.UTF8.GetBytes($"{i:d9}{new string(i % 3 == 0 ? '0' : 'x', random.Next(maxPadding))}")
                ),
        ];
        List<EntryLife>[] lives = Array.ConvertAll(keys, _ => new List<EntryLife>());
        EntryArena arena = new();
        EntryTree tree = new(arena);
        const long Last = 8000;
        long compacted = 0;
        for (long revision = 1; revision < Last; revision++)
        {
            Toggle(random.Next(keyCount), revision);
            compacted = revision % 3000 == 0 ? revision - 500 : compacted;
            _ = tree.TryTrimLeaf(compacted);
            if (revision % 40 == 0)
            {
                arena.Publish();
                Check(random.Next(2) == 0 ? revision : random.NextInt64(compacted, revision));
            }
        }

        foreach (int key in Enumerable.Range(0, keyCount).Where(key => lives[key] is [.., { IsLive: true }]))
        {
            Toggle(key, Last);
        }

        while (tree.TryTrimLeaf(Last))
        {
            arena.Publish();
        }

        Assert.That(arena.WorstCaseBytes, Is.Zero);

        void Toggle(int key, long revision)
        {
            if (lives[key] is [.., { IsLive: true } live])
            {
                tree.End(keys[key], revision);
                lives[key][^1] = live with { Death = revision };
            }
            else
            {
                tree.Add(keys[key], revision);
                lives[key].Add(new(revision));
            }
        }

        void Check(long revision)
        {
            int start = random.Next(keyCount);
            int end = random.Next(start, keyCount) + 1;
            int limit = random.Next(1, 200);
            EntryRange range = new(keys[start], keys.ElementAtOrDefault(end), revision);
            (byte[] Key, long Birth)[] expected =
            [
                .. from key in Enumerable.Range(start, end - start)
                from life in lives[key]
                where life.Includes(revision)
                select (keys[key], life.Birth),
            ];
            Assert.That(
                tree.Summarize(range),
                Is.EqualTo((expected.Length, expected.DefaultIfEmpty().Max(one => one.Birth)))
            );
            foreach (bool isDescending in (bool[])[false, true])
            {
                Assert.That(
                    tree.Read(range, limit, isDescending, key => key.ToArray())
                        .Select(key => Encoding.UTF8.GetString(key)),
                    Is.EqualTo(
                        (isDescending ? Enumerable.Reverse(expected) : expected)
                            .Take(limit)
                            .Select(one => Encoding.UTF8.GetString(one.Key))
                    )
                );
            }
        }
    }

    [Test]
    public void A_reader_keeps_its_tree_while_the_writer_replaces_and_reuses_all_nodes()
    {
        EntryArena arena = new();
        EntryTree tree = new(arena);
        string[] keys = [.. Enumerable.Range(0, 500).Select(i => $"{i:d4}".PadRight(200, 'x'))];
        Array.ForEach(keys, key => tree.Add(Encoding.UTF8.GetBytes(key), 1));
        arena.Publish();
        int ended = 0;

        List<byte[]> read = tree.Read(new(default, default, Revision: 1), long.MaxValue, isDescending: false, key =>
        {
            Thread writer = new(() =>
            {
                for (; ended < keys.Length; ended++)
                {
                    tree.End(Encoding.UTF8.GetBytes(keys[ended]), 2);
                    _ = tree.TryTrimLeaf(2);
                    arena.Publish();
                }
            });
            if (ended == 0)
            {
                writer.Start();
                writer.Join();
            }

            return key.ToArray();
        });

        Assert.That(read.Select(key => Encoding.UTF8.GetString(key)), Is.EqualTo(keys));
    }

    /// <summary>Replicas that have restarted at different times have differently filled leaves.</summary>
    [Test]
    public void The_same_entries_in_another_order_stay_within_the_worst_case([Values(0, 130)] int padding)
    {
        byte[][] keys =
        [
            .. Enumerable.Range(0, 10_000).Select(i => Encoding.UTF8.GetBytes($"{i:d9}{new string('x', padding)}")),
        ];
        EntryArena ascending = Fill(keys);

        Assert.That(
            Fill([.. Enumerable.Reverse(keys)]).Bytes,
            Is.InRange(ascending.Bytes + 1, ascending.WorstCaseBytes)
        );

        static EntryArena Fill(byte[][] keys)
        {
            EntryArena arena = new();
            EntryTree tree = new(arena);
            Array.ForEach(keys, key => tree.Add(key, 1));
            return arena;
        }
    }
}
