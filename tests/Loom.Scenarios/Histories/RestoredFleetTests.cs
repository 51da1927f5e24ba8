using System.Diagnostics;
using System.Text;
using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;
using NUnit.Framework.Constraints;
using static Loom.Scenarios.Histories.Site;

namespace Loom.Scenarios.Histories;

/// <summary>
/// Goal: observers and clients end when another cluster takes the place of theirs, and nothing of the old history goes on
/// in it (H1 to H3). Method: the stores live through each disaster and get no command, and new stores stand for a restart.
/// </summary>
[Category(Tier.Slow)]
public sealed class RestoredFleetTests
{
    private static readonly LoomLockOptions Lasting = new() { TimeToLive = TimeSpan.FromHours(1) };

    private static IResolveConstraint HasEnded => ErrorCode.IsThrown(LoomErrorCode.NewEpoch);

    /// <summary>The backup has the locks, the sessions and all that the commits have read, so only the end stops them.</summary>
    [Test]
    public async Task No_lock_commit_or_reserved_id_from_before_a_restore_is_used_after_it([Values] bool isObserver)
    {
        await using Site site = await OneAsync();
        ILoomStore store = await site.JoinAsync(isObserver);
        await using LockHandle held = await new LoomLock(store, "lock", Lasting).AcquireAsync();
        await PutAsync(store, "k/kept");
        _ = await store.NextIdAsync("ids");
        TaskCompletionSource hasRead = new();
        TaskCompletionSource mayCommit = new();
        Task committing = store.CommitAsync(async t =>
        {
            _ = await t.GetAsync<int>("k/commit");
            hasRead.TrySetResult();
            await mayCommit.Task;
            t.Put("k/commit", 1);
        });
        await hasRead.Task.WaitAsync(Wait.Timeout);
        Task<Watched>[] watches = await WatchAsync([store]);

        site.Restore(site.Save());
        await site.Cluster.ServeAsync();

        await EndsAsync(watches[0], "was restored or recovered");
        await Wait.UntilAsync(() => held.LostToken.IsCancellationRequested);
        Assert.That(held.LostReason, Does.Contain("was restored or recovered"));
        mayCommit.SetResult();
        await Assert.ThatAsync(() => committing.WaitAsync(Wait.Timeout), HasEnded);
        await Assert.ThatAsync(() => held.Fenced.PutAsync("k/fenced", "1"), HasEnded);
        await Assert.ThatAsync(() => store.PutAsync("k/plain", "1"), HasEnded);
        await Assert.ThatAsync(() => store.NextIdAsync("ids"), HasEnded);
        await Assert.ThatAsync(async () => await store.RangeAsync(KeyRange.All, ReadConsistency.Local), HasEnded);

        // The observer still has the token of the old cluster.
        ILoomStore restarted = await site.JoinAsync(isObserver);
        Assert.That(await KeysAsync(restarted, held.Name), Has.Length.EqualTo(1), "the backup has the claim");
        await Assert.ThatAsync(
            () => new FencedStore(restarted, held.FencingToken).PutAsync("k/handed-over", "1"),
            Throws.InstanceOf<FenceLostException>()
        );
        await restarted.Leases.RevokeAsync(held.Lease);
        await using LockHandle next = await new LoomLock(restarted, held.Name).AcquireAsync().WaitAsync(Wait.Timeout);
        Assert.That(next.FencingToken, Is.GreaterThan(held.FencingToken));
        await HoldsAsync([restarted], "k/kept");
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_fleet_ends_neither_for_an_old_cluster_nor_for_another_restore_of_its_backup()
    {
        await using Site site = await OneAsync();
        await PutAsync(await site.ConnectAsync(), "k/kept");
        string backup = site.Save();
        Action oldCluster = site.CopyDisks();
        site.Restore(backup);
        await site.Cluster.ServeAsync();
        Action firstRestore = site.CopyDisks();

        // The second restore of one backup has the epoch and the revisions of the first.
        site.Restore(backup);
        await site.Cluster.ServeAsync();
        await PutAsync(await site.ConnectAsync(), "k/second");
        site.Restore(site.Save());
        await site.Cluster.ServeAsync();
        ILoomStore[] fleet = [await site.ObserveAsync(), await site.ConnectAsync()];
        await HoldsAsync(fleet, "k/kept", "k/second");
        Action newest = site.CopyDisks();

        foreach (
            (Action back, string why) in new[] { (oldCluster, "is an old one"), (firstRestore, "another restore") }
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
    public async Task A_fleet_ends_with_a_recovery_and_the_old_member_that_is_left_stops()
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
        fleet = [await site.ObserveAsync(), await site.ConnectAsync()];
        await PutAsync(fleet[0], "k/observer");
        await PutAsync(fleet[1], "k/client");
        await HoldsAsync(fleet, "k/client", "k/kept", "k/observer");
        await Wait.UntilAsync(() => !site.Cluster["south"].IsRunning);
    }

    /// <summary>A busy machine only makes the wait longer, so the bound cannot fail by chance.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task A_client_does_not_end_within_the_time_of_a_slow_election()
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
        await Task.WhenAll(fleet.Select(store => UntilServedAsync(() => store.NextIdAsync("ids"))));
        await FillAsync(fleet[2], "k/lost", 20);
        await Task.WhenAll(fleet.Select(store => KeysAsync(store, "k/")));
        TaskCompletionSource hasRead = new(),
            mayCommit = new();
        Task committing = fleet[2]
            .CommitAsync(async t =>
            {
                int keys = (await fleet[2].RangeAsync(KeyRange.Prefix("k/lost"))).KeyValues.Count;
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

        foreach (int client in (int[])[1, 2])
        {
            Watched seen = await EndsAsync(watches[client], "older copies of their disks");
            Assert.That(seen.Keys, Has.All.StartWith("k/lost"));
            await Assert.ThatAsync(() => writes[client].WaitAsync(Wait.Timeout), HasEnded);
            await Assert.ThatAsync(() => fleet[client].NextIdAsync("ids"), HasEnded);
        }

        mayCommit.SetResult();
        await Assert.ThatAsync(() => committing.WaitAsync(Wait.Timeout), HasEnded);

        await RefusesAsync([fleet[0]], "older copies of their disks");
        LoomBackupReport kept = await SaveAsync((LoomStore)fleet[0], site);
        Assert.That(kept.KeyCount, Is.EqualTo(22), "the observer's copy has the lost keys");
        _ = await Wait.UntilAsync(
            () => Task.FromResult(Try("doctor", "-o", "json", "--endpoints", site.Cluster.Members[0].Endpoint)),
            said => said.Contains($"The observer {Environment.MachineName} has writes", StringComparison.Ordinal)
        );
        await fleet[0].DisposeAsync();
        await Assert.ThatAsync(() => writes[0].WaitAsync(Wait.Timeout), Throws.InstanceOf<LoomException>());

        LoomClient restarted = await site.ConnectAsync();
        await HoldsAsync([restarted], "k/kept");
        Assert.That(await restarted.GetAsync("count"), Is.Null);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_fleet_ends_neither_for_an_empty_cluster_nor_for_a_copy_but_for_the_restore()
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
        await HoldsAsync([await site.ObserveAsync(), await site.ConnectAsync()], "k/kept");
    }

    [Test]
    public async Task An_observer_that_is_ahead_keeps_its_copy_until_a_cluster_has_all_of_it()
    {
        await using Site site = await OneAsync();
        LoomStore observer = await site.ObserveAsync();
        await PutAsync(observer, "k/kept");
        string backup = site.Save();
        await PutAsync(observer, "k/newer");
        Task<Watched>[] watches = await WatchAsync([observer]);

        site.Restore(backup);
        await site.Cluster.ServeAsync();

        await RefusesAsync([observer], "may have their only copy");
        await HoldsAsync([await site.ConnectAsync()], "k/kept");
        using (Assert.EnterMultipleScope())
        {
            Assert.That(observer.Get("k/newer"), Is.Not.Null);
            Assert.That(observer.Status.Failure, Is.Null, "a failure would restart the process");
            Assert.That(watches[0].IsCompleted, Is.False, "an exception might stop the application");
        }

        site.Restore((await SaveAsync(observer, site)).Path);
        await site.Cluster.ServeAsync();
        await EndsAsync(watches[0], "was restored or recovered");
        await HoldsAsync([await site.ObserveAsync()], "k/kept", "k/newer");
    }

    private static async Task<LoomBackupReport> SaveAsync(LoomStore observer, Site site)
    {
        string file = Path.Combine(site.Cluster.Root, "observer.backup");
        await using (Stream state = await observer.Maintenance.OpenBackupAsync())
        await using (FileStream copy = File.Create(file))
        {
            await state.CopyToAsync(copy);
        }

        return await LoomBackup.VerifyAsync(file);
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
        using (Assert.EnterMultipleScope())
        {
            Assert.That(seen.End.Message, Does.Contain(why));
            Assert.That(seen.End.Code, Is.EqualTo(LoomErrorCode.NewEpoch));
            Assert.That(seen.End.IsTransient, Is.False);
        }

        return seen;
    }

    private sealed record Watched(string[] Keys, LoomException End);
}
