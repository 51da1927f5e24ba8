using System.Text;
using CsCheck;
using Loom.Store.Mvcc;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Mvcc;

public sealed class KeyIndexTests
{
    [Test]
    public void A_key_lives_dies_and_is_born_again_as_in_etcd()
    {
        KeyIndex index = new();
        byte[] k = Key("k");
        index.Put(k, new(2, 0), 2, 1);
        index.Put(k, new(4, 0), 2, 2);
        index.Delete(k, new(6, 0));
        index.Put(k, new(9, 0), 9, 1);
        index.Publish();

        Assert.Multiple(() =>
        {
            Assert.That(Find(index, k, 1), Is.Null);
            Assert.That(Find(index, k, 2), Is.EqualTo(new RecordKey(2, 0)));
            Assert.That(Find(index, k, 3), Is.EqualTo(new RecordKey(2, 0)));
            Assert.That(Find(index, k, 5), Is.EqualTo(new RecordKey(4, 0)));
            Assert.That(Find(index, k, 6), Is.Null);
            Assert.That(Find(index, k, 8), Is.Null);
            Assert.That(Find(index, k, 9), Is.EqualTo(new RecordKey(9, 0)));
            Assert.That(index.TryGetNewest(k, out KeyHead head), Is.True);
            Assert.That(head, Is.EqualTo(new KeyHead(new(9, 0), false, 9, 1)));
        });

        // The tombstone at the compacted revision itself stays; the next compaction takes it.
        Assert.That(CompactAll(index, 6, 100), Is.EqualTo(new RecordKey[] { new(2, 0), new(4, 0) }));
        Assert.That(CompactAll(index, 7, 100), Is.EqualTo(new RecordKey[] { new(6, 0) }));
        Assert.That(Find(index, k, 9), Is.EqualTo(new RecordKey(9, 0)));
    }

    [Test]
    public void Numbers_of_an_older_version_are_known_while_the_key_lives_on()
    {
        KeyIndex index = new();
        byte[] k = Key("k");
        index.Put(k, new(2, 0), 2, 1);
        index.Delete(k, new(3, 0));
        for (int i = 1; i <= 20; i++)
        {
            index.Put(k, new(4 + i, 0), 5, i, new RecordMark(1, 100 + i));
        }

        index.Publish();
        Assert.That(index.TryFindHead(k, 2, out KeyHead before), Is.True);
        Assert.That(
            before,
            Is.EqualTo(new KeyHead(new(2, 0), false, 0, 0)),
            "that life has ended: only the record tells"
        );
        Assert.That(index.TryFindHead(k, 11, out KeyHead older), Is.True);
        Assert.That(older, Is.EqualTo(new KeyHead(new(11, 0), false, 5, 7)));
        CompactAll(index, 10, 100);
        Assert.That(index.TryFindHead(k, 11, out older), Is.True);
        Assert.That(older, Is.EqualTo(new KeyHead(new(11, 0), false, 5, 7)), "compaction changes none of it");
        Assert.That(index.TryFindHead(k, 24, out KeyHead newest), Is.True);
        Assert.That(newest, Is.EqualTo(new KeyHead(new(24, 0), false, 5, 20, new RecordMark(1, 120))));
    }

    [Test]
    [Category(Tier.Slow)]
    public void A_dead_key_leaves_the_index_and_its_storage_is_used_again()
    {
        KeyIndex index = new();
        long revision = 1;
        long bytes = 0;
        for (int round = 0; round < 40; round++)
        {
            for (int i = 0; i < 5000; i++)
            {
                index.Put(Key($"round{round:D4}/{i:D6}"), new(++revision, 0), revision, 1);
            }

            index.Publish();
            long deletion = ++revision;
            for (int i = 0; i < 5000; i++)
            {
                index.Delete(Key($"round{round:D4}/{i:D6}"), new(deletion, i));
            }

            index.Publish();
            Assert.That(CompactAll(index, ++revision, 777), Has.Count.EqualTo(10_000));
            Assert.That(index.LiveKeys, Is.Zero);
            Assert.That(index.TryGetNewest(Key($"round{round:D4}/000001"), out _), Is.False);
            Assert.That(index.Retired, Is.Zero, "nobody reads, so nothing waits");
            bytes = round == 2 ? index.SlabBytes : bytes;
        }

        Assert.That(index.SlabBytes, Is.EqualTo(bytes), "40 rounds fit where 3 did");
    }

    [Test]
    public void Loaded_keys_keep_their_entries_and_are_sorted_however_many_were_expected(
        [Values(0, 4096, 100_000)] int expected
    )
    {
        string[] names = [.. Enumerable.Range(0, 4096).Select(i => $"all/{i % 7}/the same for long/{i}")];
        new Random(1).Shuffle(names);
        KeyIndex.Loader loader = new(expected);
        int[] entries =
        [
            .. names.Select(name => loader.Find(Key(name), out bool isNew) is var entry && isNew ? entry : -1),
        ];
        Assert.That(
            names.Select(name => (loader.Find(Key(name), out bool isNew), isNew)),
            Is.EqualTo(entries.Select(entry => (entry, false)))
        );
        Assert.That(
            loader.InKeyOrder().ToArray().Select(entry => Encoding.UTF8.GetString(loader.KeyOf(entry))),
            Is.EqualTo(names.Order(StringComparer.Ordinal))
        );
    }

    [Test]
    public void Keys_of_every_size_are_found_and_give_their_memory_back()
    {
        KeyIndex index = new();
        byte[][] keys =
        [
            .. ((int[])[1, 4, 5, 452, 453, 4036, 4037, 262_084, 262_085, 1_500_000]).Select(n =>
                Key(new string('k', n))
            ),
        ];
        long revision = 1,
            bytes = 0;
        for (int round = 0; round < 3; round++)
        {
            Array.ForEach(keys, key => index.Put(key, new(++revision, 0), revision, 1));
            index.Publish();
            Collector all = new([], int.MaxValue);
            index.Visit([], [], revision, ref all);
            Assert.That(all.Seen.Select(one => one.Key.Length), Is.EqualTo(keys.Select(key => key.Length)));
            Assert.That(keys.Select(key => Find(index, key, revision)), Is.EqualTo(all.Seen.Select(one => one.At)));
            Array.ForEach(keys, key => index.Delete(key, new(++revision, 0)));
            CompactAll(index, ++revision, 100);
            bytes = round == 0 ? index.SlabBytes : bytes;
            Assert.That(index.SlabBytes, Is.EqualTo(bytes));
        }
    }

    /// <summary>The sums of the published tree are older than the entries, which change in place.</summary>
    /// <summary>Walks and counts skip the parts of the tree whose keys are all dead, but only from the revision of their death.</summary>
    [Test]
    [Category(Tier.Slow)]
    public void Runs_of_dead_keys_are_skipped_and_older_revisions_still_have_them()
    {
        const int Keys = 10_000;
        static byte[] Key(int number) => System.Text.Encoding.UTF8.GetBytes($"{number:d5}");
        KeyIndex index = new();
        for (int i = 0; i < Keys; i++)
        {
            index.Put(Key(i), new(1, i), 1, 1);
        }

        // Revision 2 deletes the first thousand but one, and so on.
        for (int i = 0; i < Keys; i++)
        {
            if (i % 1000 != 500)
            {
                index.Delete(Key(i), new(2 + (i / 1000), i));
            }

            index.Publish();
        }

        for (int revision = 1; revision <= 11; revision++)
        {
            int expected = Enumerable.Range(250, 9000).Count(i => i % 1000 == 500 || 2 + (i / 1000) > revision);
            List<(byte[] Key, RecordKey At)> seen = [];
            Collector walk = new(seen, int.MaxValue);
            index.Visit(Key(250), Key(9250), revision, ref walk);
            Assert.That((seen.Count, index.Count(Key(250), Key(9250), revision)), Is.EqualTo((expected, expected)));

            Collector backwards = new([], int.MaxValue);
            index.Visit(Key(250), Key(9250), revision, ref backwards, isDescending: true);
            Assert.That(backwards.Seen.Select(one => one.At).Reverse(), Is.EqualTo(seen.Select(one => one.At)));
        }
    }

    [Test]
    public void A_count_does_not_see_what_is_not_published()
    {
        KeyIndex index = new();
        for (int i = 1; i <= 200; i++)
        {
            index.Put(Key($"a{i:D4}"), new(i, 0), i, 1);
        }

        index.Publish();
        index.Delete(Key("a0003"), new(201, 0));
        index.Delete(Key("a0100"), new(201, 1));
        Assert.That(index.Count(Key("a0002"), Key("a0199"), 200), Is.EqualTo(197));
    }

    [Test]
    public void A_reader_in_the_middle_of_a_walk_holds_back_reuse()
    {
        KeyIndex index = new();
        for (int i = 1; i <= 200; i++)
        {
            index.Put(Key($"a{i:D4}"), new(i, 0), i, 1);
        }

        index.Publish();
        Disturber visitor = new(index);
        index.Visit(Key("a"), [], 200, ref visitor);
        Assert.Multiple(() =>
        {
            Assert.That(
                visitor.Seen,
                Is.EqualTo(Enumerable.Range(1, 200).Select(i => $"a{i:D4}@{i}.0")),
                "the walk saw the tree that it began with"
            );
            Assert.That(visitor.RetiredDuringWalk, Is.GreaterThanOrEqualTo(200));
        });
        index.Publish();
        Assert.That(index.Retired, Is.Zero);
    }

    /// <summary>
    /// Random writes, deletes, compactions in steps, reads at every readable revision, against the obvious model.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public void Every_answer_equals_the_model()
    {
        // Keys over a small alphabet with prefixes of each other, and many enough for three levels.
        Gen<byte[]> key = Gen.Frequency(
            (3, Gen.Int[0, 40].Select(i => Key($"k/{i:D2}"))),
            (3, Gen.Byte[0, 3].Array[1, 6]),
            (2, Gen.Int[0, 9000].Select(i => Key($"bulk/{i:D5}")))
        );
        Gen<(int Kind, byte[] Key, byte[] Other, int Number)> operation = Gen.Select(
            Gen.Frequency(
                (10, Gen.Const(0)),
                (4, Gen.Const(1)),
                (3, Gen.Const(2)),
                (1, Gen.Const(3)),
                (3, Gen.Const(4)),
                (1, Gen.Const(5)),
                (1, Gen.Const(6))
            ),
            key,
            key,
            Gen.Int[0, 1000]
        );
        Gen.Select(operation.Array[1, 400], Gen.Int[1, 50])
            .Sample((operations, budget) => Run(operations, budget), iter: TestRun.Samples(25), threads: 1);
    }

    private static void Run((int Kind, byte[] Key, byte[] Other, int Number)[] operations, int budget)
    {
        KeyIndex index = new();
        KeyIndexModel model = new();
        long revision = 1,
            published = 1,
            compacted = 0;
        foreach ((int kind, byte[] key, byte[] other, int number) in operations)
        {
            switch (kind)
            {
                case 0:
                    Put(index, model, key, new(++revision, 0));
                    break;
                case 1:
                    revision++;
                    List<(byte[] Key, RecordKey At)> doomed = model.Range(key, other, long.MaxValue);
                    for (int i = 0; i < doomed.Count; i++)
                    {
                        index.Delete(doomed[i].Key, new(revision, i));
                        model.Delete(doomed[i].Key, new(revision, i));
                    }

                    break;
                case 2:
                    index.Publish();
                    published = revision;
                    break;
                case 3:
                    compacted = compacted + ((revision - compacted) * number / 1000);
                    List<RecordKey> expected = model.Compact(compacted);
                    List<RecordKey> removed = CompactAll(index, compacted, budget);
                    Assert.That(removed.Order(), Is.EqualTo(expected.Order()));
                    published = revision;
                    break;
                case 4:
                    Compare(index, model, key, other, Math.Max(compacted, published - (number % 20)));
                    break;
                case 5:
                    for (int i = 0; i < number; i++)
                    {
                        // A transaction of many keys, ascending, descending or scattered.
                        int n = (number % 3) switch
                        {
                            0 => i,
                            1 => number - i,
                            _ => i * 7919 % 10_000,
                        };
                        Put(index, model, Key($"bulk/{n:D5}"), new(revision + 1, i));
                    }

                    revision++;
                    break;
                default:
                    for (int i = 0; i < number % 40; i++)
                    {
                        Put(index, model, key, new(++revision, 0));
                    }

                    break;
            }
        }

        index.Publish();
        foreach (byte[] key in model.Keys)
        {
            KeyIndexModel.Change change = model.Newest(key)!.Value;
            Assert.That(index.TryGetNewest(key, out KeyHead head), Is.True);
            Assert.That(head, Is.EqualTo(new KeyHead(change.At, change.IsDeleted, change.Create, change.Version)));
        }

        for (long at = Math.Max(compacted, revision - 30); at <= revision; at++)
        {
            Compare(index, model, [0], [], at);
        }
    }

    private static void Put(KeyIndex index, KeyIndexModel model, byte[] key, RecordKey at)
    {
        (long create, long version) = model.Put(key, at);
        index.Put(key, at, create, version);
    }

    private static void Compare(KeyIndex index, KeyIndexModel model, byte[] start, byte[] end, long revision)
    {
        List<(byte[] Key, RecordKey At)> expected = model.Range(start, end, revision);
        Collector collector = new([], int.MaxValue);
        index.Visit(start, end, revision, ref collector);
        Assert.That(collector.Seen.Select(s => s.At), Is.EqualTo(expected.Select(e => e.At)));
        Assert.That(collector.Seen.Zip(expected).All(p => p.First.Key.AsSpan().SequenceEqual(p.Second.Key)), Is.True);
        Assert.That(index.Count(start, end, revision), Is.EqualTo(expected.Count));
        Assert.That(Find(index, start, revision), Is.EqualTo(model.LiveAt(start, revision)));

        Collector backwards = new([], int.MaxValue);
        index.Visit(start, end, revision, ref backwards, isDescending: true);
        Assert.That(backwards.Seen.Select(s => s.At).Reverse(), Is.EqualTo(expected.Select(e => e.At)));

        // Of an older version the index may not know the numbers; those that it gives are right.
        Assert.That(
            collector.Seen.Zip(collector.Heads).All(p => !p.Second.IsKnown || model.IsHead(p.First.Key, p.Second)),
            Is.True
        );

        // A walk that is stopped and resumed behind its last key gives the same.
        Collector paged = new([], 7);
        byte[] from = start;
        int before;
        do
        {
            before = paged.Seen.Count;
            paged.Limit = before + 7;
            index.Visit(from, end, revision, ref paged);
            from = paged.Seen.Count > before ? [.. paged.Seen[^1].Key, 0] : from;
        } while (paged.Seen.Count == before + 7);
        Assert.That(paged.Seen.Select(s => s.At), Is.EqualTo(expected.Select(e => e.At)));

        // The writer sees what is not published.
        Collector unpublished = new([], int.MaxValue);
        index.Visit(start, end, long.MaxValue, ref unpublished);
        Assert.That(
            unpublished.Seen.Select(s => s.At),
            Is.EqualTo(model.Range(start, end, long.MaxValue).Select(e => e.At))
        );
        Assert.That(
            unpublished.Seen.Zip(unpublished.Heads).All(p => p.Second.IsKnown && model.IsHead(p.First.Key, p.Second)),
            Is.True
        );
        Assert.That(index.Count(start, end, long.MaxValue), Is.EqualTo(unpublished.Seen.Count));
    }

    private static List<RecordKey> CompactAll(KeyIndex index, long revision, int budget)
    {
        List<RecordKey> removed = [];
        while (!index.Compact(revision, budget, removed)) { }

        return removed;
    }

    private static RecordKey? Find(KeyIndex index, byte[] key, long revision) =>
        index.TryFind(key, revision, out RecordKey at) ? at : null;

    private static byte[] Key(string key) => Encoding.UTF8.GetBytes(key);

    private struct Collector(List<(byte[] Key, RecordKey At)> seen, int limit) : IKeyVisitor
    {
        public readonly List<(byte[] Key, RecordKey At)> Seen = seen;
        public readonly List<KeyHead> Heads = [];
        public int Limit = limit;

        public readonly bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
        {
            Heads.Add(head);
            Seen.Add((key.ToArray(), head.At));
            return Seen.Count < Limit;
        }
    }

    private struct Disturber(KeyIndex index) : IKeyVisitor
    {
        public readonly List<string> Seen = [];
        public int RetiredDuringWalk;

        public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
        {
            if (Seen.Count == 10)
            {
                // Overwrite, delete, compact everything, and fill again with other keys, while this walk stands in an
                // old tree.
                long revision = 200;
                for (int i = 1; i <= 200; i++)
                {
                    index.Put(Key($"a{i:D4}"), new(++revision, 0), i, 2);
                    index.Delete(Key($"a{i:D4}"), new(++revision, 0));
                    index.Publish();
                }

                CompactAll(index, ++revision, 50);
                for (int i = 1; i <= 2000; i++)
                {
                    index.Put(Key($"zz{i:D3}"), new(++revision, 0), revision, 1);
                    index.Publish();
                }

                RetiredDuringWalk = index.Retired;
            }

            Seen.Add($"{Encoding.UTF8.GetString(key)}@{head.At.Main}.{head.At.Sub}");
            return true;
        }
    }
}
