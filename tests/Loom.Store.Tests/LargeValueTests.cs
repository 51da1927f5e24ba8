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
    private string root = "";

    [SetUp]
    public void CreateRoot() => root = Directory.CreateTempSubdirectory("loom-large-").FullName;

    [TearDown]
    public void DeleteRoot() => Directory.Delete(root, recursive: true);

    [Test]
    [Category(Tier.Slow)]
    public async Task Large_values_live_on_all_members_over_restarts_and_in_backups()
    {
        InitialMember[] members =
        [
            .. FreePorts
                .Take(3)
                .Select(
                    (port, i) => new InitialMember($"m{i}", $"dc{i}", MemberRole.Voter, [$"http://127.0.0.1:{port}"])
                ),
        ];
        LoomStore[] stores = await OpenAsync(members);
        await stores[0].PutAsync(Kept, Value(0));
        Revision at = default;
        for (int i = 1; i <= 10; i++)
        {
            if (i == 5)
            {
                // So that large values came through the member that leads and through one that passes them on. The
                // other's own callers may write 1.5 MiB only.
                LoomStore leader = stores.First(store => store.Status.Raft.Role == ReplicaRole.Leader);
                await leader.Cluster.TransferLeadershipAsync(stores[leader == stores[0] ? 1 : 0].Status.Raft.MemberId);
            }

            at = await stores[0].PutAsync(Hot, Value(i));
        }

        Assert.That(
            async () => await stores[1].PutAsync(Hot, Value(0)),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.RequestTooLarge)
        );
        await RequireAsync(stores, at);

        // What is needed of the old record files is moved, pieces too, and the rest is given back.
        await stores[1].Maintenance.CompactAsync(at, waitUntilFreed: true);
        at = await stores[0].PutAsync(Hot, Value(10));
        await Wait.UntilAsync(
            () => stores[1].Status.SizeBytes <= 70 << 20,
            "the space of nine old values does not come back"
        );
        await RequireAsync(stores, at);
        string backup = Path.Combine(root, "backup");
        await using (Stream stream = await stores[2].Maintenance.OpenBackupAsync())
        {
            await LoomBackup.SaveAsync(stream, backup);
        }

        await CloseAsync(stores);
        stores = await OpenAsync(members);
        await RequireAsync(stores, at);
        await CloseAsync(stores);

        LoomOptions one = new() { Name = "new", DataDirectory = Path.Combine(root, "new") };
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
    [Category(Tier.Slow)]
    public async Task A_member_that_joins_by_snapshot_has_the_large_values()
    {
        InitialMember[] members =
        [
            .. FreePorts
                .Take(3)
                .Select(
                    (port, i) => new InitialMember($"m{i}", $"dc{i}", MemberRole.Voter, [$"http://127.0.0.1:{port}"])
                ),
        ];
        static void KeepLittle(LoomOptions options) => (options.SnapshotCount, options.SnapshotCatchUpEntries) = (2, 0);
        LoomStore[] stores = await OpenAsync(members, KeepLittle);
        await stores[0].PutAsync(Kept, Value(0));
        await stores[2].DisposeAsync();
        Directory.Delete(Path.Combine(root, "m2"), recursive: true);
        Revision at = default;
        for (int i = 1; i <= 10; i++)
        {
            // Some of them with room for a checkpoint in between.
            at = await stores[0].PutAsync(i % 5 == 0 ? Hot : "small"u8.ToArray(), Value(i));
        }

        // Only a member whose log has lost its beginning must give its state.
        long written = 11L * Bytes;
        using (CancellationTokenSource late = new(TimeSpan.FromMinutes(1)))
        {
            while (stores[0].Status.Raft.LogBytes >= written || stores[1].Status.Raft.LogBytes >= written)
            {
                at = await stores[0].PutAsync("tick"u8.ToArray(), "1"u8.ToArray(), cancellationToken: late.Token);
                await Task.Delay(100, late.Token);
            }
        }

        using RecordedLog log = new(LogLevel.Information);
        stores[2] = await LoomStore.OpenAsync(OptionsOf(members, 2, options =>
            {
                KeepLittle(options);
                options.LoggerFactory = log;
            }));
        await stores[2].ReadBarrierAsync();
        Assert.That(log.Lines, Has.Some.Contains("The snapshot of entry").And.Some.Contains("is here and whole"));
        await RequireAsync(stores, at);
        await stores[0].PutAsync(Hot, Value(10));
        await stores[2].DisposeAsync();
        stores[2] = await LoomStore.OpenAsync(OptionsOf(members, 2, KeepLittle));
        await stores[2].ReadBarrierAsync();
        await RequireAsync(stores, at);
        Assert.That(
            (await stores[2].Maintenance.ComputeHashAsync(at)).Hash,
            Is.EqualTo((await stores[0].Maintenance.ComputeHashAsync(at)).Hash)
        );
        await CloseAsync(stores);
    }

    private static async Task RequireAsync(LoomStore[] stores, Revision at)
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

    private async Task<LoomStore[]> OpenAsync(InitialMember[] members, Action<LoomOptions>? change = null)
    {
        LoomStore[] stores = new LoomStore[members.Length];
        for (int i = 0; i < stores.Length; i++)
        {
            stores[i] = await LoomStore.OpenAsync(OptionsOf(members, i, change));
        }

        return stores;
    }

    private LoomOptions OptionsOf(InitialMember[] members, int i, Action<LoomOptions>? change)
    {
        LoomOptions options = new()
        {
            Name = members[i].Name,
            DataDirectory = Path.Combine(root, members[i].Name),
            InitialCluster = members,
            RequestTimeout = TimeSpan.FromSeconds(60),
        };
        options.MaxRequestBytes = i == 0 ? LoomOptions.MaxRequestBytesLimit : options.MaxRequestBytes;
        change?.Invoke(options);
        return options;
    }

    private static async Task CloseAsync(LoomStore[] stores)
    {
        foreach (LoomStore store in stores)
        {
            await store.DisposeAsync();
        }
    }
}
