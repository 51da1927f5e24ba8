using Loom.Core.Commands;
using Loom.Core.Model;
using Loom.Core.Tests.Records;
using Loom.Raft.Model;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Testing.Storage;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests;

/// <summary>What a member of an older version cannot read is not proposed (0030).</summary>
[NonParallelizable]
internal sealed class FeatureGateTests
{
    private static readonly LoomOptions Options = new();
    private static readonly string Next = $"{FeatureLevel.Invented}";

    [SetUp]
    public void InventTheLevel() => FeatureLevel.Newest = FeatureLevel.Invented;

    [TearDown]
    public void ForgetTheLevel() => FeatureLevel.Newest = FeatureLevel.Latest;

    [Test]
    public async Task A_command_of_the_next_level_is_refused_until_the_level_has_risen()
    {
        LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        await using ImmediateNode node = new(machine);
        await using StoreReplica replica = new(node, machine, Options);
        _ = await replica.ProposeAsync(new PutCommand(new PutOperation("k"u8.ToArray(), default)), default);
        RequireRefused(async () => await replica.ProposeAsync(new CompactCommand(2), default));
        Assert.That(node.Proposals, Is.EqualTo(1));

        // This member learns of the raise only in its barrier.
        node.Fault = _ =>
        {
            node.Configuration = node.Configuration with { FeatureLevel = FeatureLevel.Invented };
            return null;
        };
        _ = await replica.ProposeAsync(new CompactCommand(2), default);
        Assert.That(node.Proposals, Is.EqualTo(2));
    }

    [TestCase(FeatureLevel.Second, 2)]
    [TestCase(FeatureLevel.Third, 1)]
    public async Task The_query_of_a_transaction_ignores_other_records_from_the_third_level_on(int level, int runs)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        node.Configuration = node.Configuration with { FeatureLevel = level };
        LoomMap<int, int> ages = store.Map<int, int>("ages");
        int ran = 0;

        await store.CommitAsync(async t =>
        {
            t.Put("adults", await t.Query(ages).CountAsync(age => age >= 18));
            if (++ran == 1)
            {
                Shop.Outside(() => ages.PutAsync(1, 5));
            }
        });

        Assert.That(ran, Is.EqualTo(runs));
    }

    [Test]
    public async Task A_condition_on_matches_stays_out_of_the_log_of_an_older_cluster()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        node.Configuration = node.Configuration with { FeatureLevel = FeatureLevel.Second };
        Compare matches = new MatchCondition([], RowOrder.OfKeys, Version: 1).Since(new(1), new MapKeys("m").Records);
        Transaction write = new([matches], [new PutOperation("k"u8.ToArray(), default)], []);

        RequireRefused(() => store.TransactAsync(write));
        RequireRefused(() => store.TransactAsync(new([], [], [new NestedOperation(write)])));
        Assert.That(node.Proposals, Is.Zero);
    }

    [Test]
    public async Task A_write_names_the_level_of_its_cluster_and_an_older_version_stops_at_it()
    {
        LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        await using ImmediateNode node = new(machine);
        await using StoreReplica replica = new(node, machine, Options);
        PutCommand put = new(new PutOperation("k"u8.ToArray(), default));

        _ = await replica.ProposeAsync(put, default);
        ReadOnlyMemory<byte> before = node.LastPayload;
        node.Configuration = node.Configuration with { FeatureLevel = FeatureLevel.Invented };
        _ = await replica.ProposeAsync(put, default);

        Assert.That(CommandReader.Decode(node.LastPayload).Level, Is.EqualTo(FeatureLevel.Invented));
        ForgetTheLevel();
        Assert.That(CommandReader.Decode(before).Level, Is.EqualTo(FeatureLevel.First));
        Assert.That(
            () => CommandReader.Decode(node.LastPayload),
            Throws.TypeOf<CommandFormatException>().With.Property("IsUnknownVersion").True
        );
    }

    [Test]
    public async Task A_raise_counts_only_once_it_is_committed_and_the_largest_write_still_fits()
    {
        PutCommand put = new(new PutOperation("k"u8.ToArray(), new byte[2000]));
        LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        await using ImmediateNode node = new(machine) { CommittedLevel = FeatureLevel.First };
        await using StoreReplica replica = new(
            node,
            machine,
            new LoomOptions { MaxRequestBytes = CommandWriter.Encode(put).Length }
        );
        node.Configuration = node.Configuration with { FeatureLevel = FeatureLevel.Invented };

        _ = await replica.ProposeAsync(put, default);
        Assert.That(CommandReader.Decode(node.LastPayload).Level, Is.EqualTo(FeatureLevel.First));

        node.CommittedLevel = FeatureLevel.Invented;
        _ = await replica.ProposeAsync(put, default);
        Assert.That(CommandReader.Decode(node.LastPayload).Level, Is.EqualTo(FeatureLevel.Invented));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_new_cluster_has_the_newest_level_and_an_upgraded_or_restored_one_keeps_its_own()
    {
        DirectoryInfo root = Directory.CreateTempSubdirectory("loom-level-");
        LoomOptions At(string name) => new() { DataDirectory = Path.Combine(root.FullName, name) };
        string backup = Path.Combine(root.FullName, "backup");
        await using (LoomStore fresh = await LoomStore.OpenAsync(At("new")))
        {
            Assert.That(fresh.Status.Configuration.FeatureLevel, Is.EqualTo(FeatureLevel.Invented));
        }

        FeatureLevel.Newest = FeatureLevel.First;
        await (await LoomStore.OpenAsync(At("old"))).DisposeAsync();
        InventTheLevel();
        await using (LoomStore upgraded = await LoomStore.OpenAsync(At("old")))
        {
            SettingChange tried = await upgraded.Cluster.PreviewSettingAsync("feature-level", Next);
            Assert.That((tried.OldValue, tried.NewValue), Is.EqualTo(("1", Next)));
            Assert.That(tried.Effect, Does.Contain("cannot be undone"));
            await using Stream archive = await upgraded.Maintenance.OpenBackupAsync();
            await LoomBackup.SaveAsync(archive, backup);
        }

        await LoomBackup.RestoreAsync(backup, At("restored"));
        await using (LoomStore restored = await LoomStore.OpenAsync(At("restored")))
        {
            Assert.That(restored.Status.Configuration.FeatureLevel, Is.EqualTo(FeatureLevel.First));
            await restored.Cluster.ChangeSettingAsync("feature-level", Next);
            Assert.That(restored.Status.Configuration.FeatureLevel, Is.EqualTo(FeatureLevel.Invented));
        }

        root.Delete(recursive: true);
    }

    private static void RequireRefused(Func<Task> write) =>
        Assert.That(
            () => write(),
            Throws
                .InstanceOf<LoomException>()
                .With.Property(nameof(LoomException.Code))
                .EqualTo(LoomErrorCode.FeatureNotSupported)
        );
}
