using System.Diagnostics;
using System.Text;
using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Scenarios.Histories.Site;

namespace Loom.Scenarios.Histories;

/// <summary>
/// Goal: observers and clients follow the cluster that takes the place of theirs, and nothing of the old history goes on
/// in it (H1 to H3). Method: the same stores live through each disaster, and get no command.
/// </summary>
[Category(Tier.Slow)]
public sealed class FollowingTests
{
    private static readonly LoomLockOptions Lasting = new() { TimeToLive = TimeSpan.FromHours(1) };

    [Test]
    [Category(Tier.Full)]
    public async Task A_fleet_follows_each_restore_and_never_goes_back()
    {
        await using Site site = await OneAsync();
        LoomStore observer = await site.ObserveAsync();
        ILoomStore[] fleet = [observer, await site.ConnectAsync()];
        LockHandle[] locks =
        [
            .. await Task.WhenAll(fleet.Select((one, i) => new LoomLock(one, $"lock{i}", Lasting).AcquireAsync())),
        ];
        await PutAsync(observer, "k/kept");
        string backup = site.Save();
        Task<Watched>[] watches = await WatchAsync(fleet);
        await PutAsync(observer, "k/lost");
        Action oldCluster = site.CopyDisks();

        site.Restore(backup);
        await site.Cluster.ServeAsync();

        foreach ((ILoomStore store, LockHandle held, Task<Watched> watch) in fleet.Zip(locks, watches))
        {
            await EndsAsync(watch, "was restored or recovered");
            await Wait.UntilAsync(() => held.LostToken.IsCancellationRequested);
            Assert.That(held.LostReason, Does.Contain("was restored or recovered"));
            Assert.That(await KeysAsync(store, held.Name), Has.Length.EqualTo(1), "the backup has the claim");
            await Assert.ThatAsync(
                async () => await held.Fenced.PutAsync("k/fenced", "1"),
                Throws.InstanceOf<FenceLostException>()
            );
            await held.DisposeAsync();
            await using LockHandle next = await new LoomLock(store, held.Name).AcquireAsync().WaitAsync(Wait.Timeout);
            Assert.That(next.FencingToken, Is.GreaterThan(held.FencingToken));
            Assert.That(await KeysAsync(store, "k/"), Is.EqualTo(["k/kept"]));
        }

        // The second restore of one backup has the epoch and the revisions of the first.
        await PutAsync(fleet[1], "k/first");
        Action firstRestore = site.CopyDisks();
        site.Restore(backup);
        await site.Cluster.ServeAsync();
        await HoldsAsync(fleet, "k/kept");

        await PutAsync(fleet[1], "k/second");
        site.Restore(site.Save());
        await site.Cluster.ServeAsync();
        await HoldsAsync(fleet, "k/kept", "k/second");
        await HoldsAsync([await site.ObserveAsync()], "k/kept", "k/second");
        Action newest = site.CopyDisks();

        foreach (
            (Action back, string why) in new[] { (oldCluster, "is an old one"), (firstRestore, "an earlier restore") }
        )
        {
            back();
            await site.Cluster.ServeAsync();
            await RefusesAsync(fleet, why);
        }

        newest();
        await site.Cluster.ServeAsync();
        await HoldsAsync(fleet, "k/kept", "k/second");
    }

    [Test]
    public async Task A_fleet_follows_a_recovery_and_the_old_member_that_is_left_stops()
    {
        await using Site site = await ThreeAsync();
        ILoomStore[] fleet = [await site.ObserveAsync(), await site.ConnectAsync()];
        await PutAsync(fleet[1], "k/kept");
        await HoldsAsync(fleet, "k/kept");
        MemberProcess east = site.Cluster["east"];
        Cli("get", "k/kept", "--endpoints", east.Endpoint, "--timeout", "60s");
        Task<Watched>[] watches = await WatchAsync(fleet);
        east.Kill();
        site.Cluster["west"].Kill();

        string recovered = Path.Combine(site.Cluster.Root, "recovered");
        string alone = east.ClusterEntry;
        Cli("recover", east.DataDirectory, "--lost", "west,south", "--data-dir", recovered, "--initial-cluster", alone);
        (east.DataDirectory, east.Options) = (recovered, ["--initial-cluster", alone]);
        site.Cluster.Start(east);

        await Task.WhenAll(watches.Select(watch => EndsAsync(watch, "was restored or recovered")));
        await PutAsync(fleet[0], "k/observer");
        await PutAsync(fleet[1], "k/client");
        await HoldsAsync(fleet, "k/client", "k/kept", "k/observer");
        await Wait.UntilAsync(() => !site.Cluster["south"].IsRunning);
    }

    /// <summary>A busy machine only makes the wait longer, so the bound cannot fail by chance.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_client_does_not_leave_its_cluster_within_the_time_of_a_slow_election()
    {
        await using Site site = new(await Clusters.NewThree(null, "--election-timeout", "3s").ServeAsync());
        await using Site restored = await OneAsync();
        await PutAsync(await site.ConnectAsync(), "k/kept");
        restored.Restore(site.Save());
        await restored.Cluster.ServeAsync();
        string[] both = [site.Cluster["south"].Endpoint, restored.Cluster["east"].Endpoint];
        restored.Cluster["east"].Pause();
        LoomClient client = await site.ConnectAsync(options => options.Endpoints = both);
        await PutAsync(client, "k/old");
        Task<Watched>[] watches = await WatchAsync([client]);
        restored.Cluster["east"].Resume();

        long lost = Stopwatch.GetTimestamp();
        site.Cluster["east"].Kill();
        site.Cluster["west"].Kill();

        await EndsAsync(watches[0], "was restored or recovered");
        Assert.That(Stopwatch.GetElapsedTime(lost).TotalSeconds, Is.GreaterThan(9));
    }

    /// <summary>Two of the endpoints stay dead, as after a recovery. The leases would outlast the test.</summary>
    [Test]
    public async Task The_lock_and_the_watch_of_a_command_end_with_the_restore()
    {
        await using Site site = await OneAsync();
        string endpoints = $"{site.Cluster.Members[0].Endpoint},127.0.0.1:1,127.0.0.1:2";
        WatchedProcess Begin(params string[] words)
        {
            WatchedProcess command = new();
            command.Start(
                NodeProgram.StartInfo(NodeProgram.Command(NodeProgram.Today, ["--endpoints", endpoints, .. words]))
            );
            return command;
        }

        await PutAsync(await site.ConnectAsync(), "k/kept");
        string backup = site.Save();
        using WatchedProcess holder = Begin("lock", "L", "--ttl", "1h", "--", "sh", "-c", "echo holds >&2; sleep 3600");
        await holder.WaitUntilSaysAsync("holds");
        using WatchedProcess watch = Begin("watch", "L", "--prefix", "--rev", "1");
        using WatchedProcess waiter = Begin("lock", "L", "--ttl", "1h", "--", "echo", "second");
        await Wait.UntilAsync(() => watch.Lines.Count(line => line.Contains("L/", StringComparison.Ordinal)) > 1);

        site.Restore(backup);
        await site.Cluster.ServeAsync();

        foreach (WatchedProcess command in new[] { holder, watch, waiter })
        {
            Assert.That(await command.WaitForExitAsync(), Is.Not.Zero, command.Tail());
            Assert.That(command.Tail(), Does.Contain("was restored or recovered"));
        }
    }

    /// <summary>One member alone repeats its terms for certain: each start adds one.</summary>
    [TestCase(1)]
    [TestCase(3, Category = Tier.Full)]
    public async Task Nothing_resumes_across_disks_that_went_back(int members)
    {
        await using Site site = await (members == 1 ? OneAsync() : ThreeAsync());
        using Relay toClient = new(site.Cluster.Members[0].Endpoint);
        ILoomStore[] fleet =
        [
            await site.ObserveAsync(),
            await site.ConnectAsync(options =>
                (options.Endpoints, options.FollowMembers) = ([toClient.Endpoint], false)
            ),
        ];
        fleet = [.. fleet, await site.ConnectAsync()];

        // So the copies hold the sessions, and a write that is sent again would be applied.
        await Task.WhenAll(fleet.Select(store => PutAsync(store, "k/kept")));
        Action goBack = site.CopyDisks();
        await site.Cluster.ServeAsync();
        await HoldsAsync(fleet, "k/kept");
        Task<Watched>[] watches = await WatchAsync(fleet);
        long[] reserved = await Task.WhenAll(fleet.Select(store => UntilServedAsync(() => store.NextIdAsync("ids"))));
        await FillAsync(fleet[2], "k/lost", 20);
        await Task.WhenAll(fleet.Select(store => KeysAsync(store, "k/")));
        TaskCompletionSource hasRead = new(),
            mayCommit = new();
        Task committing = fleet[0]
            .CommitAsync(async t =>
            {
                int keys = (await fleet[0].RangeAsync(KeyRange.Prefix("k/lost"))).KeyValues.Count;
                hasRead.TrySetResult();
                await mayCommit.Task;
                t.Put("count", keys);
            });
        await hasRead.Task.WaitAsync(Wait.Timeout);
        await site.FreezeAsync();
        Task[] writes = [.. fleet.Select(store => store.PutAsync("k/in-flight", "1"))];

        // This client returns only when the new history has passed its revision and its index.
        toClient.Freeze();
        goBack();
        await site.Cluster.ServeAsync();
        await FillAsync(await site.ConnectAsync(), "new", 80);
        toClient.Thaw();

        foreach ((Task<Watched> watch, Task write) in watches.Zip(writes))
        {
            Watched seen = await EndsAsync(watch, "older copies of their disks");
            Assert.That(seen.Keys, Has.All.StartWith("k/lost"));
            await Assert.ThatAsync(() => write.WaitAsync(Wait.Timeout), Throws.InstanceOf<LoomException>());
        }

        await HoldsAsync(fleet, "k/kept");
        mayCommit.SetResult();
        await committing.WaitAsync(Wait.Timeout);
        Assert.That(await UntilServedAsync(() => fleet[0].GetAsync<int>("count")), Is.Zero);

        // A block from before would give its next id. Another store reserves that block again.
        long[] ids = await Task.WhenAll(fleet.Select(store => UntilServedAsync(() => store.NextIdAsync("ids"))));
        Assert.That(ids.Intersect(reserved.Select(id => id + 1)), Is.Empty);
        LoomBackupReport kept = await LoomBackup.VerifyAsync(Directory.GetFiles(site.Observers, "*.backup").Single());
        Assert.That(kept.KeyCount, Is.EqualTo(22), "the observer's copy has the lost keys");
        Assert.That(((LoomStore)fleet[0]).Status.Warnings, Has.One.Contains(kept.Path));
        _ = await Wait.UntilAsync(
            () => Task.FromResult(Try("doctor", "-o", "json", "--endpoints", site.Cluster.Members[0].Endpoint)),
            said => said.Contains($"The observer {Environment.MachineName} has kept writes", StringComparison.Ordinal)
        );
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_fleet_follows_neither_an_empty_cluster_nor_a_copy_and_goes_on_after_the_restore()
    {
        await using Site site = await OneAsync();
        ILoomStore[] fleet = [await site.ObserveAsync(), await site.ConnectAsync()];
        await PutAsync(fleet[1], "k/kept");
        await HoldsAsync(fleet, "k/kept");
        string backup = site.Save();
        Task<Watched>[] watches = await WatchAsync(fleet);

        site.NewDirectories();
        await site.Cluster.ServeAsync();
        await RefusesAsync(fleet, "does not continue");
        string[] doctor = ["doctor", "--endpoints", site.Cluster.Members[0].Endpoint];
        _ = await Wait.UntilAsync(
            () => Task.FromResult(Try(doctor)),
            said => said.Contains("observer-stranded", StringComparison.Ordinal)
        );

        site.Restore(backup, "--bump-revision", "0");
        await site.Cluster.ServeAsync();
        await Wait.UntilAsync(() =>
            ((LoomStore)fleet[0]).Status.Raft.Problem?.Contains("has another token", StringComparison.Ordinal) == true
        );
        await RefusesAsync(fleet, "does not continue");
        Assert.That(watches.Select(watch => watch.IsCompleted), Has.All.False);

        site.Restore(backup);
        await site.Cluster.ServeAsync();
        await Task.WhenAll(watches.Select(watch => EndsAsync(watch, "was restored or recovered")));
        await HoldsAsync(fleet, "k/kept");
    }

    [Test]
    [Category(Tier.Full)]
    public async Task An_observer_keeps_its_newer_state_until_it_has_a_backup_of_it()
    {
        await using Site site = await OneAsync();
        LoomStore observer = await site.ObserveAsync();
        await PutAsync(observer, "k/kept");
        string backup = site.Save();
        await PutAsync(observer, "k/newer");

        // A replica gives two captures at a time, so the observer's own fails.
        await using Stream first = await observer.Maintenance.OpenBackupAsync(),
            second = await observer.Maintenance.OpenBackupAsync();

        site.Restore(backup);
        await site.Cluster.ServeAsync();
        await Wait.UntilAsync(() =>
            observer.Status.Raft.Problem?.Contains("only when it has kept that", StringComparison.Ordinal) == true
        );
        Assert.That(observer.Get("k/newer"), Is.Not.Null);

        await second.DisposeAsync();
        await HoldsAsync([observer], "k/kept");
        site.Restore(Directory.GetFiles(site.Observers).Single());
        await site.Cluster.ServeAsync();
        await HoldsAsync([observer], "k/kept", "k/newer");
    }

    /// <summary>The figure of docs/performance.md. It prints the time, and asserts none.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task Thirty_observers_and_clients_serve_after_a_restore()
    {
        await using Site site = await ThreeAsync();
        List<ILoomStore> fleet = [];
        for (int i = 0; i < 15; i++)
        {
            fleet.AddRange(await site.ObserveAsync(), await site.ConnectAsync());
        }

        await FillAsync(fleet[0], "data", 10_000);
        string backup = site.Save();
        await PutAsync(fleet[0], "lost");
        await Task.WhenAll(fleet.Select(store => KeysAsync(store, "lost")));
        site.Restore(backup);

        site.Cluster.Members.ToList().ForEach(member => site.Cluster.Start(member));
        Task<long>[] served = [.. fleet.Select(ServesAsync)];
        await PutAsync(await site.ConnectAsync(), "first");
        long first = Stopwatch.GetTimestamp();
        long[] times = await Task.WhenAll(served);

        TestContext.Out.WriteLine(
            $"From the first write until all serve: {Stopwatch.GetElapsedTime(Math.Min(first, times.Min()), times.Max()).TotalSeconds:0.0} s"
        );
        Assert.That(await KeysAsync(fleet[0], "served"), Has.Length.EqualTo(30));

        static async Task<long> ServesAsync(ILoomStore store, int number)
        {
            await PutAsync(store, $"served{number}");
            Assert.That(await KeysAsync(store, "lost"), Is.Empty);
            return Stopwatch.GetTimestamp();
        }
    }

    private static Task FillAsync(ILoomStore store, string prefix, int keys) =>
        Parallel.ForAsync(0, keys, new ParallelOptions { MaxDegreeOfParallelism = 64 }, async (i, _) =>
            await PutAsync(store, $"{prefix}{i}", new string('v', 256))
        );

    private static async Task HoldsAsync(ILoomStore[] fleet, params string[] keys)
    {
        foreach (ILoomStore store in fleet)
        {
            Assert.That(await KeysAsync(store, "k/"), Is.EqualTo(keys), store.GetType().Name);
        }
    }

    /// <summary>Each write fails until its error gives this reason. None reaches the cluster at the addresses.</summary>
    private static Task<string[]> RefusesAsync(ILoomStore[] fleet, string why) =>
        Task.WhenAll(
            fleet.Select(store =>
                Wait.UntilAsync(
                    async () =>
                    {
                        // Until it has noticed, an observer holds a write for the time of a request.
                        await Wait.UntilAsync(() => store is not LoomStore own || own.Status.Raft.NoQuorum);
                        return (
                            await Assert.CatchAsync<LoomException>(async () => await store.PutAsync("k/astray", "1"))
                        )!.Message;
                    },
                    said => said.Contains(why, StringComparison.Ordinal)
                )
            )
        );

    private static async Task<Task<Watched>[]> WatchAsync(ILoomStore[] fleet)
    {
        Revision now = await UntilServedAsync(() => fleet[0].ReadBarrierAsync());
        return [.. fleet.Select(store => WatchAsync(store, now.Next))];
    }

    private static async Task<Watched> WatchAsync(ILoomStore store, Revision from)
    {
        List<string> keys = [];
        try
        {
            await foreach (WatchBatch batch in store.WatchAsync(KeyRange.All, from))
            {
                keys.AddRange(batch.Events.Select(change => Encoding.UTF8.GetString(change.KeyValue.Key.Span)));
            }
        }
        catch (LoomException end)
        {
            return new([.. keys.Where(key => key != "loom/ids/ids")], end);
        }

        throw new InvalidOperationException("A watch has ended without a reason.");
    }

    private static async Task<Watched> EndsAsync(Task<Watched> watch, string why)
    {
        Watched seen = await watch.WaitAsync(Wait.Timeout);
        Assert.That(seen.End, Is.InstanceOf<WatchCompactedException>().And.Message.Contains(why));
        Assert.That((seen.End.Code, seen.End.IsTransient), Is.EqualTo((LoomErrorCode.NewEpoch, false)));
        return seen;
    }

    private sealed record Watched(string[] Keys, LoomException End);
}
