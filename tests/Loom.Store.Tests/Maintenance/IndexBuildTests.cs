using System.Text;
using Loom.Core.Model;
using Loom.Raft.Model;
using Loom.Store.Commands;
using Loom.Store.Maintenance;
using Loom.Store.Mvcc;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Maintenance;

/// <summary>The store builds and drops indexes by itself, in small steps (rule X7).</summary>
internal sealed class IndexBuildTests
{
    private const int Records = 2000;
    private static readonly MapKeys Map = new("m");
    private static readonly IndexOperation Define = RawIndexes.OfTags("m", "tags");

    [Test]
    [Category(Tier.Slow)]
    public async Task A_build_and_a_drop_take_small_steps_and_change_no_record(
        [Values] bool isDefinedAgain,
        [Values(FeatureLevel.Second, FeatureLevel.Third)] int level
    )
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        node.Configuration = node.Configuration with { FeatureLevel = level };
        await FillAsync(store);
        IReadOnlyList<KeyValue> before = store.Range(Map.Records).KeyValues;
        long mostWork = 0;
        node.Applied = _ => mostWork = Math.Max(mostWork, store.Replica.Machine.LastWork);
        await store.ApplyAsync(Define);
        await UntilBuiltAsync(store, 2 * Records);
        Assert.That(
            ((TransactionCommand)CommandReader.Decode(node.LastPayload))
                .Transaction.Success.Cast<IndexOperation>()
                .Single()
                .Action,
            Is.EqualTo(level == FeatureLevel.Third ? IndexAction.Fill : IndexAction.Build)
        );

        await store.ApplyAsync(Define with { Action = IndexAction.Drop });
        Assert.That(store.Replica.Machine.Index.Secondary.Bytes, Is.Zero);
        if (isDefinedAgain)
        {
            await store.ApplyAsync(Define);
            await UntilBuiltAsync(store, 2 * Records);
        }

        await Wait.UntilAsync(() => store.Replica.Machine.Index.Secondary.Published.All.All(index => !index.IsDropped));
        await Wait.UntilAsync(() => store.Status.KeyCount == (isDefinedAgain ? 2 : 1) * Records);
        Assert.That(store.Range(Map.Records).KeyValues, Is.EqualTo(before));
        Assert.That(mostWork, Is.InRange(1, 2 << 20));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_build_that_fills_the_store_says_so_and_the_next_leader_ends_it_once_there_is_room()
    {
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(options =>
            options.QuotaBytes = 2 << 20
        );
        string leader = await cluster.LeaderAsync();
        LoomStore store = cluster[cluster.Names.First(name => name != leader)];
        await FillAsync(store, idLength: 700);
        await store.ApplyAsync(Define);
        await Wait.UntilAsync(() => store.IndexesOf("m")[0].Problem is not null);
        Assert.That(store.IndexesOf("m")[0].Problem, Does.Contain("quota"));
        Assert.That(store.Status.Alarms, Is.Empty, "the application's own writes go on");
        await store.PutAsync("other", new string('x', 10_000));

        await cluster.StopAsync(leader);
        await cluster[await cluster.LeaderAsync()].Cluster.ChangeSettingAsync("quota", "1GiB");

        await UntilBuiltAsync(store, 2 * Records);
        await cluster.StartAsync(leader);
        await cluster.WaitUntilReadyAsync();
        await UntilBuiltAsync(cluster[leader], 2 * Records);
    }

    /// <summary>The catalog holds the key at which a build continues, so even a build needs a little room there.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_build_in_a_full_catalog_says_so_and_ends_once_there_is_room()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        await FillAsync(store, idLength: 700);
        MemberId self = node.Leader;
        node.Leader = new MemberId(7);
        await store.ApplyAsync(Define, RawIndexes.OfTags("other", "needless"));
        await FillCatalogAsync(store);

        node.Leader = self;
        await Wait.UntilAsync(() => store.IndexesOf("m")[0].Problem is not null);
        Assert.That(store.IndexesOf("m")[0].Problem, Does.Contain("indexes"));

        await store.ApplyAsync(RawIndexes.OfTags("other", "needless") with { Action = IndexAction.Drop });
        await UntilBuiltAsync(store, 2 * Records);
    }

    [Test]
    public async Task A_scan_and_a_step_hold_little_memory_however_many_values_the_records_have()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        node.Leader = MemberId.None;
        await store.TransactAsync(
            new(
                [],
                [.. Enumerable.Range(0, 50).Select(i => RawIndexes.Tagged(Map.Record([(byte)('A' + i)]), tags: 600))],
                []
            )
        );
        await store.ApplyAsync(Define);
        ReadView state = store.Replica.Machine.Current.View;
        CatalogIndex index = state.Catalog.All.Single();

        BuildScan scan = new(index, state, maxBytes: 20_000);
        Assert.That(scan.ReadSlice(state), Is.True);
        Assert.That(scan.Bytes, Is.InRange(20_000, 30_000));
        Assert.That(
            store.Range(new BuildScan(index, state, maxBytes: 20_000, scan).Records).KeyValues,
            Has.Count.LessThan(10)
        );
        Assert.That(
            store.Range(BuildSteps.WithValues(index, state, BuildSteps.MaxRecords, scan).Records).KeyValues,
            Has.Count.EqualTo(2)
        );
    }

    [Test]
    public async Task A_record_that_is_too_costly_to_index_stops_no_build()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await store.PutAsync(RawIndexes.Tagged(Map.Record("1"u8), 150_000));
        Term costly = new(TermKind.Trim, new Term(TermKind.Lower, new Term(TermKind.Upper, RawIndexes.Tag)));
        await store.ApplyAsync(RawIndexes.OfTags("m", "tags", costly));

        await UntilBuiltAsync(store, entries: 1);
        Assert.That(store.IndexesOf("m")[0].UnknownRecords, Is.EqualTo(1));
    }

    [Test]
    public async Task An_import_cannot_begin_in_a_store_that_has_an_index()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        ImportBegin begin = new(1, 1);
        await store.ApplyAsync(Define);
        await Assert.ThatAsync(
            async () => await store.Replica.ProposeAsync(begin, default),
            ErrorCode.IsThrown(LoomErrorCode.ImportRefused)
        );

        await store.ApplyAsync(Define with { Action = IndexAction.Drop });
        await store.Replica.ProposeAsync(begin, default);
    }

    /// <summary>Lets the shapes of some maps grow, until the caller's share of the catalog has no room for 64 bytes.</summary>
    private static async Task FillCatalogAsync(LoomStore store)
    {
        MapKeys[] maps = [.. Enumerable.Range(0, 64).Select(i => new MapKeys($"full{i}"))];
        await Task.WhenAll(maps.Select(map => store.TransactAsync(StoredShape.Replace(map, default, new byte[1]))));
        int bytes = StoredShape.MaxBytes;
        for (int next = 0; bytes >= 64; )
        {
            try
            {
                await store.TransactAsync(StoredShape.Replace(maps[next], new byte[1], new byte[bytes]));
                next++;
            }
            catch (LoomException refusal) when (refusal.Code == LoomErrorCode.TooManyShapes)
            {
                bytes /= 2;
            }
        }
    }

    private static async Task FillAsync(LoomStore store, int idLength = 0)
    {
        IEnumerable<byte[]> keys = Enumerable
            .Range(0, Records)
            .Select(i => Map.Record(Encoding.UTF8.GetBytes($"{i}".PadRight(idLength))));
        foreach (PutOperation[] puts in keys.Select(key => RawIndexes.Tagged(key, 2)).Chunk(100))
        {
            await store.TransactAsync(new([], puts, []));
        }
    }

    private static async Task UntilBuiltAsync(LoomStore store, int entries)
    {
        await Wait.UntilAsync(() =>
            store.IndexesOf("m") is [{ IsBuilt: true, Problem: null } index]
            && index.BuiltAt <= store.Status.Revision.Number
        );
        Assert.That(store.Range(RawIndexes.EntriesOf("m", store.IndexesOf("m")[0].Id)).TotalCount, Is.EqualTo(entries));
    }
}
