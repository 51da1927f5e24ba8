using Loom.TestSupport;
using Microsoft.Extensions.Logging;
using NUnit.Framework;

namespace Loom.Store.Tests;

/// <summary>
/// Values of 9 MiB: one member was told to accept them, and all must hold them, at restarts and in backups, too.
/// </summary>
internal sealed class LargeValueTests
{
    private const int Bytes = 9 << 20;
    private static readonly byte[] Kept = "kept"u8.ToArray();
    private static readonly byte[] Hot = "hot"u8.ToArray();

    [Test]
    [Category(Tier.Full)]
    public async Task Large_values_live_on_all_members_over_restarts_and_in_backups()
    {
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(AcceptLargeValuesOnFirst);
        await cluster[0].PutAsync(Kept, Value(0));
        Revision at = default;
        for (int i = 1; i <= 10; i++)
        {
            if (i == 5)
            {
                // So that large values came through the member that leads and through one that passes them on. The
                // other's own callers may write 1.5 MiB only.
                LoomStore leader = cluster[await cluster.LeaderAsync()];
                await leader.Cluster.TransferLeadershipAsync(
                    cluster[leader == cluster[0] ? 1 : 0].Status.Raft.MemberId
                );
            }

            at = await cluster[0].PutAsync(Hot, Value(i));
        }

        Assert.That(
            async () => await cluster[1].PutAsync(Hot, Value(0)),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.RequestTooLarge)
        );
        await RequireAsync(cluster.Running, at);

        // What is needed of the old record files is moved, pieces too, and the rest is given back.
        await cluster[1].Maintenance.CompactAsync(at, waitUntilFreed: true);
        at = await cluster[0].PutAsync(Hot, Value(10));
        await Wait.UntilAsync(
            () => cluster[1].Status.SizeBytes <= 70 << 20,
            "the space of nine old values does not come back"
        );
        await RequireAsync(cluster.Running, at);
        string backup = cluster.At("backup");
        await using (Stream stream = await cluster[2].Maintenance.OpenBackupAsync())
        {
            await LoomBackup.SaveAsync(stream, backup);
        }

        await cluster.StopAsync(cluster.Names);
        await cluster.StartStoppedAsync();
        await RequireAsync(cluster.Running, at);
        await cluster.StopAsync(cluster.Names);

        LoomOptions one = new() { Name = "new", DataDirectory = cluster.At("new") };
        await LoomBackup.RestoreAsync(backup, one);
        await using LoomStore restored = await LoomStore.OpenAsync(one);
        await RequireAsync([restored], default);
    }

    /// <summary>
    /// Goal: a member that lost its directory gets large values in another one's snapshot. Method: three values that
    /// are stored in pieces, one of them replaced several times, and logs that keep almost nothing, so that only a
    /// snapshot can bring them.
    /// </summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_member_that_joins_by_snapshot_has_the_large_values()
    {
        using RecordedLog log = new(LogLevel.Information);
        bool isLogged = false;
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(options =>
        {
            AcceptLargeValuesOnFirst(options);
            options.SnapshotCount = 2;
            options.SnapshotCatchUpEntries = 0;
            options.LoggerFactory = isLogged ? log : null;
        });
        await cluster[0].PutAsync(Kept, Value(0));
        await cluster.StopAsync(2);
        Directory.Delete(cluster.DirectoryOf("m2"), recursive: true);
        Revision at = default;
        for (int i = 1; i <= 10; i++)
        {
            // Some of them with room for a checkpoint in between.
            at = await cluster[0].PutAsync(i % 5 == 0 ? Hot : "small"u8.ToArray(), Value(i));
        }

        // Only a member whose log has lost its beginning must give its state.
        long written = 11L * Bytes;
        using (CancellationTokenSource late = new(TimeSpan.FromMinutes(1)))
        {
            while (cluster[0].Status.Raft.LogBytes >= written || cluster[1].Status.Raft.LogBytes >= written)
            {
                at = await cluster[0].PutAsync("tick"u8.ToArray(), "1"u8.ToArray(), cancellationToken: late.Token);
                await Task.Delay(100, late.Token);
            }
        }

        isLogged = true;
        await cluster.StartAsync(2);
        await cluster[2].ReadBarrierAsync();
        Assert.That(log.Lines, Has.Some.Contains("The snapshot of entry").And.Some.Contains("is here and whole"));
        await RequireAsync(cluster.Running, at);
        await cluster[0].PutAsync(Hot, Value(10));
        await cluster.RestartAsync("m2");
        await cluster[2].ReadBarrierAsync();
        await RequireAsync(cluster.Running, at);
        Assert.That(
            (await cluster[2].Maintenance.ComputeHashAsync(at)).Hash,
            Is.EqualTo((await cluster[0].Maintenance.ComputeHashAsync(at)).Hash)
        );
    }

    private static async Task RequireAsync(IReadOnlyList<LoomStore> stores, Revision at)
    {
        foreach (LoomStore store in stores)
        {
            Assert.That(
                (await store.GetAsync(Kept, ReadConsistency.AtLeast(at)))!.Value.Span.SequenceEqual(Value(0)),
                Is.True
            );
            Assert.That(store.Get(Hot)!.Value.Span.SequenceEqual(Value(10)), Is.True);
        }
    }

    private static byte[] Value(int seed)
    {
        byte[] value = new byte[Bytes];
        new Random(seed).NextBytes(value);
        return value;
    }

    private static void AcceptLargeValuesOnFirst(LoomOptions options)
    {
        if (options.Name == "m0")
        {
            options.MaxRequestBytes = LoomOptions.MaxRequestBytesLimit;
        }
    }
}
