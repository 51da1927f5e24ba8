using System.Text;
using Loom.Store.Mvcc;
using Loom.Store.Rules;
using Loom.Store.State;
using Loom.Testing.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Mvcc;

/// <summary>
/// Searches that skip unchanged subtrees, against a plain list of all changes. Three replicas get the same writes, and
/// so have the same state in different trees: one never trims, one trims in steps, and one is also reloaded.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SubtreeStampsTests
{
    // This many keys make a tree of three levels.
    private const int KeyCount = 10_000;
    private static readonly byte[][] Keys =
    [
        .. Enumerable.Range(0, KeyCount + 1).Select(i => Encoding.UTF8.GetBytes($"k/{i:D5}")),
    ];

    private readonly KeyIndex[] replicas = [new(), new(), new()];
    private readonly List<KeyVersion>[] model = [.. Keys.Select(_ => new List<KeyVersion>())];
    private long revision = 1;
    private long compacted = 1;

    private static IEnumerable<int> Seeds => Enumerable.Range(1, TestRun.Rounds);

    [TestCaseSource(nameof(Seeds))]
    [Category(Tier.Slow)]
    public void Every_replica_answers_as_the_model_through_compactions_and_reloads(int seed)
    {
        Random random = new(seed);
        for (int step = 0; step < 600; step++)
        {
            // Phases of puts and of deletes take turns, so that the trees gain and lose levels.
            bool isShrinking = step / 100 % 2 == 1;
            (int start, int end) = DrawRange(random, random.Next(KeyCount));
            int[] keys = [.. Enumerable.Range(start, end - start).Where(key => key % 97 != step % 200)];
            if (random.Next(2) == 0)
            {
                random.Shuffle(keys);
            }

            Write(keys, isDelete: random.Next(10) < (isShrinking ? 8 : 2));
            if (random.Next(10) == 0)
            {
                compacted = random.NextInt64(compacted, revision + 1);
            }

            replicas[1].Compact(compacted, 1 + random.Next(3000), []);
            replicas[2].Compact(compacted, 1 + random.Next(300), []);
            if (random.Next(50) == 0)
            {
                replicas[2] = Reload();
            }

            for (int question = 0; question < 4; question++)
            {
                (int low, int high) = DrawRange(random, random.Next(start, end));
                long upTo = Math.Max(compacted, revision - random.Next(2));
                long from = upTo + 1 - UpTo(random, (int)upTo);
                CheckChanges(low, high, Math.Max(compacted, from), upTo);
                CheckCondition(low, high, upTo);
                CheckRecent(low, high, from, upTo);
            }
        }

        Write(Enumerable.Range(0, KeyCount), isDelete: true);
        foreach (KeyIndex index in replicas)
        {
            while (index.KeyCount > 0)
            {
                index.Compact(revision + 1, 1000, []);
            }

            Assert.That(index.NodeCount, Is.EqualTo(1), "each node has given its stamp back");
        }
    }

    [Test]
    public void A_search_for_changes_passes_only_the_leaf_that_has_changed()
    {
        Write(Enumerable.Range(0, KeyCount), isDelete: false);
        Write([5000], isDelete: false);
        foreach (KeyIndex index in (KeyIndex[])[replicas[0], Reload()])
        {
            const int Budget = KeyNode.Width + KeyIndex.KeysPerChange;
            List<RecordKey> found = [];
            Assert.That(index.FindChanges(KeyRange.All, compacted, revision, revision, Budget, found), Is.Null);
            Assert.That(found.Single(), Is.EqualTo(new RecordKey(revision, 0)));
            Assert.That(index.FindChanges(KeyRange.All, compacted, 2, revision, Budget, found), Is.Not.Null);
        }
    }

    [Test]
    public void A_condition_passes_only_the_edges_of_its_range_and_deleted_keys_once()
    {
        const long Edges = 5 * KeyNode.Width * WorkMeter.VisitBytes;
        Write(Enumerable.Range(0, KeyCount), isDelete: false);
        long seen = revision;
        Write([0, KeyCount - 1], isDelete: false);
        Assert.That(Work(seen, long.MaxValue), Is.InRange(1, Edges));
        Assert.That(Work(seen, revision), Is.InRange(1, Edges));

        int[] inEachLeaf = [.. Enumerable.Range(1, KeyCount - 2).Where(key => key % 20 == 0)];
        Write(inEachLeaf, isDelete: false);
        Write(inEachLeaf, isDelete: true);
        Assert.That(Work(seen + 1, long.MaxValue), Is.GreaterThan(Edges));
        Assert.That(Work(seen, long.MaxValue), Is.AtMost(Edges));
        Assert.That(replicas[0].HasKeyNewerThan(RangeOf(5000, 6000), seen, revision - 1), "a reader still sees them");

        long Work(long newestSeen, long at)
        {
            WorkMeter meter = new();
            Assert.That(replicas[0].HasKeyNewerThan(RangeOf(1, KeyCount - 1), newestSeen, at, meter), Is.False);
            return meter.Used;
        }
    }

    [Test]
    public void A_query_for_the_newest_keys_passes_only_their_leaves_and_agrees_with_a_whole_sort()
    {
        const int Limit = 20;
        int[] keys = [.. Enumerable.Range(0, KeyCount)];
        new Random(1).Shuffle(keys);
        using MemoryRecordStore records = new();
        foreach (int[] some in keys.Chunk(3))
        {
            revision++;
            foreach ((int sub, int key) in some.Index())
            {
                replicas[0].Put(Keys[key], new(revision, sub), revision, 1, new RecordMark(0, 10, false));
            }
        }

        replicas[0].Publish();
        ReadView view = new(replicas[0], records, revision, compacted);
        RangeQuery newest = new(KeyRange.Prefix("k/"))
        {
            SortTarget = SortTarget.Mod,
            SortOrder = SortOrder.Descend,
            Limit = Limit,
            KeysOnly = true,
        };
        WorkMeter meter = new();
        RangeRule.Run(newest, view.Within(meter));
        Assert.That(meter.Used, Is.LessThan(2 * Limit * KeyNode.Width * WorkMeter.VisitBytes));

        foreach (
            RangeQuery query in (RangeQuery[])
                [
                    newest,
                    newest with
                    {
                        SortOrder = SortOrder.Ascend,
                    },
                    newest with
                    {
                        Range = RangeOf(700, 720),
                    },
                    newest with
                    {
                        Range = RangeOf(700, 701),
                    },
                    newest with
                    {
                        MaxModRevision = new(900),
                        Range = RangeOf(100, 9000),
                    },
                    newest with
                    {
                        MinModRevision = new(900),
                        MaxModRevision = new(903),
                    },
                    newest with
                    {
                        Revision = new(500),
                    },
                ]
        )
        {
            RangeResult all = RangeRule.Run(query with { Limit = 0 }, view);
            RangeResult page = RangeRule.Run(query, view);
            Assert.That(page.KeyValues, Is.Not.Empty.And.EqualTo(all.KeyValues.Take(Limit)));
            Assert.That((page.HasMore, page.TotalCount), Is.EqualTo((all.KeyValues.Count > Limit, all.TotalCount)));
        }
    }

    [Test]
    public void A_condition_sees_what_its_own_command_has_staged()
    {
        Write([1, 2], isDelete: false);
        Write([2], isDelete: false);
        using MemoryRecordStore records = new();
        StagedView view = Stage(replicas[0], records);
        Assert.That(view.HasKeyNewerThan(KeyRange.All, revision - 1), Is.True);
        view.Delete(KeyRange.Single(Keys[2]));
        Assert.That(view.HasKeyNewerThan(KeyRange.All, revision - 1), Is.False);
        PutRule.Stage(new PutOperation(Keys[0], default), view, wantsResult: false, out _);
        Assert.That(view.HasKeyNewerThan(KeyRange.All, revision), Is.True);
    }

    /// <summary>Draws a number from 1 on, with each order of magnitude equally often.</summary>
    private static int UpTo(Random random, int max) => (int)Math.Pow(max, random.NextDouble());

    private static (int Start, int End) DrawRange(Random random, int around)
    {
        int reach = UpTo(random, KeyCount);
        return (Math.Max(0, around - random.Next(reach)), Math.Min(KeyCount, around + 1 + random.Next(reach)));
    }

    private static KeyRange RangeOf(int start, int end) =>
        end == start + 1 ? KeyRange.Single(Keys[start]) : new(Keys[start], end == KeyCount ? new byte[1] : Keys[end]);

    private void Write(IEnumerable<int> keys, bool isDelete)
    {
        revision++;
        int sub = 0;
        foreach (int key in keys.Where(key => !isDelete || model[key] is [.., { IsDeleted: false }]))
        {
            RecordKey at = new(revision, sub++);
            model[key].Add(new KeyVersion(at, isDelete, revision, 1, default));
            foreach (KeyIndex index in replicas)
            {
                if (isDelete)
                {
                    index.Delete(Keys[key], at);
                }
                else
                {
                    index.Put(Keys[key], at, revision, 1);
                }
            }
        }

        Array.ForEach(replicas, index => index.Publish());
    }

    /// <summary>Builds the index that a start would build: it has only what the compaction has left.</summary>
    private KeyIndex Reload()
    {
        KeyIndex.Loader loader = new(KeyCount);
        for (int key = 0; key < KeyCount; key++)
        {
            int oldest = model[key].FindLastIndex(version => version.At.Main <= compacted);
            KeyVersion[] kept = [.. model[key].Skip(oldest).Where(one => !one.IsDeleted || one.At.Main >= compacted)];
            if (kept.Length > 0)
            {
                loader.Add(loader.Find(Keys[key], out _), kept);
            }
        }

        return loader.Complete();
    }

    private StagedView Stage(KeyIndex index, MemoryRecordStore records)
    {
        StagedView view = new(index, records, new LeaseTable());
        view.Begin(revision, compacted, AlarmTable.Empty, AuthState.Initial, clusterTime: 0, term: 1, index: 1);
        return view;
    }

    private void CheckRecent(int start, int end, long from, long readAt)
    {
        RecordKey[] expected =
        [
            .. model[start..end]
                .Select(versions => versions.FindLast(version => version.At.Main <= readAt))
                .Where(version => !version.IsDeleted && version.At.Main >= Math.Max(1, from))
                .Select(version => version.At),
        ];
        foreach (KeyIndex index in replicas)
        {
            RecentKeys found = new(from);
            index.VisitRecent(RangeOf(start, end), readAt, found, null);
            Assert.That(found.Places.SetEquals(expected));
        }
    }

    /// <summary>Checks that "mod revision less than" flips exactly at the newest live key, for apply and for readers.</summary>
    private void CheckCondition(int start, int end, long readAt)
    {
        using MemoryRecordStore records = new();
        long newestNow = NewestLive(revision);
        long newestThen = NewestLive(readAt);
        HashSet<long> charges = [];
        foreach (KeyIndex index in replicas)
        {
            StagedView view = Stage(index, records);
            Check(view, newestNow);
            Check(new ReadView(index, records, readAt, compacted), newestThen);
            charges.Add(view.Meter.Used);
        }

        Assert.That(charges, Has.Count.EqualTo(1), "all replicas charge the same");
        Assert.That(charges.Single(), Is.LessThan(4 * WorkMeter.SeekBytes), "for a range of any size");

        long NewestLive(long at) =>
            model[start..end]
                .Select(versions => versions.FindLast(version => version.At.Main <= at))
                .Max(version => version.IsDeleted ? 0 : version.At.Main);

        void Check(IReadState state, long newest)
        {
            Compare less = new(RangeOf(start, end), CompareTarget.Mod, CompareOperator.Less, newest);
            string place = $"keys {start} to {end} at revision {state.Revision}";
            Assert.That(CompareRule.Holds(less with { Number = newest + 1 }, state), Is.True, place);
            Assert.That(CompareRule.Holds(less, state), Is.False, place);
        }
    }

    private void CheckChanges(int start, int end, long from, long upTo)
    {
        IEnumerable<RecordKey> all = model[start..end].SelectMany(versions => versions).Select(version => version.At);
        RecordKey[] expected = [.. all.Where(at => at.Main >= from && at.Main <= upTo)];
        foreach (KeyIndex index in replicas)
        {
            List<RecordKey> found = [];
            index.FindChanges(RangeOf(start, end), compacted, from, upTo, int.MaxValue, found);
            Assert.That(found.SequenceEqual(expected), $"keys {start} to {end}, revisions {from} to {upTo}");
        }
    }

    private sealed record RecentKeys(long MinRevision) : IRecentKeyVisitor
    {
        public HashSet<RecordKey> Places { get; } = [];

        public void Visit(ReadOnlySpan<byte> key, in KeyHead head) => Places.Add(head.At);
    }
}
