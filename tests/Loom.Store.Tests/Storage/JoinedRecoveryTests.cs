using System.Text;
using Loom.Raft.Platform;
using Loom.Store.Storage;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Store.Tests.Observers.ObserverCalls;

namespace Loom.Store.Tests.Storage;

/// <summary>Directories that are each of no use alone give the whole state together (S9, L11).</summary>
[Category(Tier.Slow)]
internal sealed class JoinedRecoveryTests
{
    private const int Keys = 200;

    [TestCase(false)]
    [TestCase(true)]
    [Category(Tier.Full)]
    public async Task Records_that_are_lost_with_their_hints_come_from_the_other_directories(bool haveGivenUp)
    {
        await using InProcessCluster<LoomStore> cluster = await WrittenAsync();
        string[] directories = await StopAsync(cluster);
        for (int member = 0; member < 3; member++)
        {
            Flip(directories[member], "hlog.log.*", member);
            Array.ForEach(Files(directories[member], "hints.*"), File.Delete);
        }

        if (haveGivenUp)
        {
            await Task.WhenAll(Enumerable.Range(0, 3).Select(cluster.StartAsync));
            Assert.That(
                directories.Select(one => Path.Combine(one, "records", "given-up")),
                Has.All.Matches<string>(Directory.Exists)
            );
            _ = await StopAsync(cluster, directories);
        }

        Assert.That(LoomRecovery.Examine(directories[0]).HasState, Is.False);
        await AssertRecoveredAsync(cluster, directories);
    }

    [Test]
    public async Task Entries_and_values_come_from_a_directory_that_cannot_start()
    {
        await using InProcessCluster<LoomStore> cluster = await WrittenAsync(checkpointEvery: 100_000);
        string[] directories = await StopAsync(cluster);
        for (int member = 0; member < 3; member++)
        {
            Directory.Delete(Path.Combine(directories[member], "records"), recursive: true);
            Flip(directories[member], "*.log", 10 + member);
        }

        Assert.That(LoomRecovery.Examine(directories[0]).Problem, Does.Contain("none of these directories has a copy"));
        await AssertRecoveredAsync(cluster, directories);
    }

    /// <summary>The other two have lost a value. The third has it, and cannot open its state.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_member_keeps_the_last_copy_of_a_value_from_the_state_that_it_gives_up()
    {
        await using InProcessCluster<LoomStore> cluster = await WrittenAsync();
        string[] directories = await StopAsync(cluster);
        Flip(directories[0], "hlog.log.*", 7);
        Flip(directories[1], "hlog.log.*", 7);
        Array.ForEach(Files(directories[2], "checkpoint-*"), File.Delete);
        await Task.WhenAll(Enumerable.Range(0, 3).Select(cluster.StartAsync));
        await RetryAsync(async () => await cluster[2].ReadBarrierAsync());
        Assert.That((await cluster[2].GetAsync(Key(7)))!.Value.ToArray(), Is.EqualTo(Value(7)));
    }

    private static byte[] Key(int number) => Encoding.ASCII.GetBytes($"key/{number:d3}");

    private static byte[] Value(int number) => Encoding.ASCII.GetBytes($"the value of the key {number:d3}");

    private static string[] Files(string directory, string pattern) =>
        Directory.GetFiles(directory, pattern, SearchOption.AllDirectories);

    private static async Task<InProcessCluster<LoomStore>> WrittenAsync(int checkpointEvery = 10)
    {
        InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(options =>
            (options.SnapshotCount, options.SnapshotCatchUpEntries) = (
                checkpointEvery,
                checkpointEvery == 10 ? 0 : 5000
            )
        );
        for (int key = 0; key < Keys; key++)
        {
            await RetryAsync(async () => await cluster[0].PutAsync(Key(key), Value(key)));
        }

        for (int member = 0; member < 3; member++)
        {
            await RetryAsync(async () => await cluster[member].ReadBarrierAsync());
            FasterRecordStore records = (FasterRecordStore)cluster[member].Replica.Machine.Records;
            await Wait.UntilAsync(() => checkpointEvery > Keys || records.Scrub.Hinted > 4096);
        }

        return cluster;
    }

    /// <summary>Returns the data directories.</summary>
    private static async Task<string[]> StopAsync(InProcessCluster<LoomStore> cluster, string[]? directories = null)
    {
        directories ??=
        [
            .. Enumerable
                .Range(0, 3)
                .Select(member =>
                    Path.GetFullPath(
                        "../../..",
                        ((FasterRecordStore)cluster[member].Replica.Machine.Records).Device.FileName
                    )
                ),
        ];
        for (int member = 0; member < 3; member++)
        {
            await cluster.StopAsync(member);
        }

        // A stop does not wait for a slow disk, so a member may close its files later.
        await Wait.UntilAsync(() => Array.TrueForAll(directories, IsUnlocked));
        return directories;
    }

    private static bool IsUnlocked(string directory)
    {
        if (FileLock.TryTake(Path.Combine(directory, "lock"), create: false) is not { } taken)
        {
            return false;
        }

        FileLock.Release(taken);
        return true;
    }

    private static void Flip(string directory, string pattern, int key)
    {
        int flipped = 0;
        foreach (string file in Files(directory, pattern))
        {
            byte[] bytes = File.ReadAllBytes(file);
            if (bytes.AsSpan().IndexOf(Value(key)) is >= 0 and int at)
            {
                bytes[at] ^= 1;
                File.WriteAllBytes(file, bytes);
                flipped++;
            }
        }

        Assert.That(flipped, Is.Positive);
    }

    private static async Task AssertRecoveredAsync(InProcessCluster<LoomStore> cluster, string[] directories)
    {
        LoomRecoveryPlan plan = LoomRecoveryPlan.Of([
            .. directories.Select(one => LoomRecovery.Examine(one, directories.Except([one]))),
        ]);
        Assert.That(
            (plan.Obstacle, plan.MayLose, plan.Best?.IsJoined),
            Is.EqualTo((LoomRecoveryObstacle.None, false, true))
        );
        LoomOptions options = new() { DataDirectory = cluster.At("recovered") };
        _ = await LoomRecovery.RecoverAsync(plan, cluster.At("backup"), options);
        await using LoomStore store = await LoomStore.OpenAsync(options);
        for (int key = 0; key < Keys; key++)
        {
            Assert.That((await store.GetAsync(Key(key)))!.Value.ToArray(), Is.EqualTo(Value(key)));
        }
    }
}
