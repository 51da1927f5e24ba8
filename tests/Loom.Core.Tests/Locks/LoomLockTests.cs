using Loom.Core.Runtime;
using Loom.Raft;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.Time.Testing;
using NUnit.Framework;

namespace Loom.Core.Tests.Locks;

/// <summary>Locks over a node that applies at once and whose cluster time the test sets.</summary>
[OnEachStore]
internal sealed class LoomLockTests
{
    private const long Second = 1_000_000_000;
    private static readonly byte[] Key = "guarded"u8.ToArray();

    /// <summary>
    /// A renewal takes 11 s of a time to live of 30 s, and the holder waits 10 s for it.
    /// </summary>
    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_renewal_that_is_confirmed_after_its_timeout_still_counts()
    {
        Microsoft.Extensions.Time.Testing.FakeTimeProvider time = new();
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        await using Loom.Core.Locks.RenewedLease lease = await Loom.Core.Locks.RenewedLease.GrantAsync(
            store,
            TimeSpan.FromSeconds(30),
            time,
            default
        );
        long granted = lease.TrustedFrom;
        TaskCompletionSource proposed = new(),
            response = new();
        node.Delay = () =>
        {
            proposed.TrySetResult();
            return response.Task;
        };
        time.Advance(TimeSpan.FromSeconds(10));
        await proposed.Task.WaitAsync(TimeSpan.FromSeconds(60));

        // Time for the holder to begin its wait, and then to give it up. Less of it only makes the test easier.
        await Task.Delay(100);
        time.Advance(TimeSpan.FromSeconds(11));
        await Task.Delay(100);
        response.SetResult();
        await Wait.UntilAsync(() => lease.TrustedFrom > granted);
        time.Advance(TimeSpan.FromSeconds(7));
        Assert.That(lease.Lives);
    }

    /// <summary>The cluster forms or elects for 20 s. The holder trusts the lease for 27 s, and renews it every 10 s.</summary>
    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_lease_whose_grant_was_slow_is_renewed_at_once()
    {
        FakeTimeProvider time = new();
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        node.Delay = () =>
        {
            node.Delay = null;
            time.Advance(TimeSpan.FromSeconds(20));
            return Task.CompletedTask;
        };
        await using LockHandle hold = await new LoomLock(
            store,
            "jobs",
            new LoomLockOptions { TimeToLive = TimeSpan.FromSeconds(30), TimeProvider = time }
        ).AcquireAsync();

        await Wait.UntilAsync(() => hold.RenewedLease.Used == 0);
        time.Advance(TimeSpan.FromSeconds(9));
        Assert.That(hold.IsHeld);
    }

    [Test]
    public async Task The_holder_cannot_put_a_key_into_the_queue_of_its_lock()
    {
        ILoomStore store = SuiteStore.Open();
        await using LockHandle held = await new LoomLock(store, "report").AcquireAsync();
        Transaction put = new([], [], [new PutOperation("report/state"u8.ToArray(), Key)]);
        Func<Task>[] writes =
        [
            async () => await held.Fenced.PutAsync("report/state", "done"),
            async () => await held.Fenced.IncrementAsync("report/state", 1),
            async () => await held.Fenced.CommitAsync(t => t.Put("report/state", 1)),
            async () => await held.Fenced.TransactAsync(t => t.Add(new NestedOperation(put))),
        ];

        foreach (Func<Task> write in writes)
        {
            Assert.That(() => write(), Throws.ArgumentException.With.Message.Contains("report/state"));
        }

        await held.SetValueAsync(Key);
        await held.Fenced.PutAsync("report-state", "done");
        Assert.That(await held.Fenced.DeleteAsync("report/state"), Is.False);
    }

    [Test]
    public async Task A_wait_that_ends_behind_a_key_that_is_no_claim_names_it()
    {
        ILoomStore store = SuiteStore.Open();
        LoomLock report = new(store, "report");
        await using (await new LoomLock(store, "report/daily").AcquireAsync())
        {
            Assert.That(await report.TryAcquireAsync(TimeSpan.Zero), Is.Null, "a longer name's claim is a claim");
        }

        await store.PutAsync("report/state", "done");
        Assert.That(
            async () => await report.TryAcquireAsync(TimeSpan.Zero),
            Throws.InvalidOperationException.With.Message.Contains("report/state")
        );

        using CancellationTokenSource stop = new();
        Task waiting = report.AcquireAsync(stop.Token);
        await Wait.UntilAsync(() => store.Local().Status.WatchCount == 2);
        await stop.CancelAsync();
        Assert.That(
            () => waiting,
            Throws.InstanceOf<OperationCanceledException>().With.Message.Contains("report/state")
        );
    }

    [Test]
    public async Task Contenders_hold_one_after_the_other_in_the_order_of_their_claims_and_leave_nothing_behind()
    {
        const int Contenders = 12;
        ILoomStore store = SuiteStore.Open();
        List<FencingToken> tokens = [];
        int holding = 0;
        LockHandle first = await new LoomLock(store, "jobs").AcquireAsync();
        List<Task> all = [];
        for (int i = 0; i < Contenders; i++)
        {
            all.Add(ContendAsync());
            await Wait.UntilAsync(() => Claims(store) == i + 2);
        }

        await Task.Delay(50);
        Assert.That(holding, Is.Zero, "it is held");
        await first.DisposeAsync();
        await Task.WhenAll(all);
        Assert.That(tokens, Is.Ordered.And.Unique);
        Assert.That(tokens.Select(token => token.Revision), Is.Ordered);
        Assert.That(tokens, Has.Count.EqualTo(Contenders).And.All.GreaterThan(first.FencingToken));
        await NothingIsLeftAsync(store);

        async Task ContendAsync()
        {
            await using LockHandle hold = await new LoomLock(store, "jobs").AcquireAsync();
            Assert.That(Interlocked.Increment(ref holding), Is.EqualTo(1), "two hold it");
            tokens.Add(hold.FencingToken);
            await Task.Delay(2);
            Interlocked.Decrement(ref holding);
        }
    }

    [Test]
    public async Task A_claim_is_laid_out_as_etcds_is()
    {
        ILoomStore store = SuiteStore.Open();
        await using LockHandle hold = await new LoomLock(store, "jobs").AcquireAsync();
        KeyValue pair = store.Local().Range(new RangeQuery(KeyRange.All)).KeyValues.Single();
        Assert.That(System.Text.Encoding.ASCII.GetString(pair.Key.Span), Is.EqualTo($"jobs/{hold.Lease:x}"));
        Assert.That(
            (pair.Lease, pair.Value.Length, hold.FencingToken.Revision.Number),
            Is.EqualTo((hold.Lease, 0, pair.CreateRevision.Number))
        );
        Assert.That(
            new LockQueue(store, "a"u8.ToArray()).KeyOf(-31).ToArray(),
            Is.EqualTo("a/-1f"u8.ToArray()),
            "as Go prints it"
        );
        Assert.That(
            (hold.IsHeld, hold.LostToken.IsCancellationRequested, hold.LostReason, hold.Name),
            Is.EqualTo((true, false, (string?)null, "jobs"))
        );
    }

    [Test]
    public async Task Who_stops_waiting_leaves_nothing_behind_and_holds_up_nobody()
    {
        ILoomStore store = SuiteStore.Open();
        LoomLock jobs = new(store, "jobs");
        LockHandle first = await jobs.AcquireAsync();
        using CancellationTokenSource cancel = new();
        Task<LockHandle> second = jobs.AcquireAsync(cancel.Token);
        await Wait.UntilAsync(() => Claims(store) == 2);
        Task<LockHandle> third = jobs.AcquireAsync();
        await Wait.UntilAsync(() => Claims(store) == 3);
        await cancel.CancelAsync();
        OperationCanceledException thrown = (await Assert.CatchAsync<OperationCanceledException>(() => second))!;
        Assert.That((thrown.CancellationToken, Claims(store)), Is.EqualTo((cancel.Token, 2)));
        Assert.That(third.IsCompleted, Is.False, "the one before it has gone, but not the first");
        await first.DisposeAsync();
        await (await third).DisposeAsync();
        await NothingIsLeftAsync(store);
    }

    [Test]
    public async Task Without_timeout_a_lock_that_is_held_is_not_waited_for()
    {
        ILoomStore store = SuiteStore.Open();
        LoomLock jobs = new(store, "jobs");
        LockHandle? first = await jobs.TryAcquireAsync(TimeSpan.Zero);
        Assert.That(first, Is.Not.Null);
        Assert.That(await jobs.TryAcquireAsync(TimeSpan.Zero), Is.Null);
        Assert.That(await jobs.TryAcquireAsync(TimeSpan.FromMilliseconds(50)), Is.Null);
        Assert.That(Claims(store), Is.EqualTo(1));
        Task<LockHandle?> patient = jobs.TryAcquireAsync(TimeSpan.FromSeconds(30));
        await Wait.UntilAsync(() => Claims(store) == 2);
        await first!.DisposeAsync();
        await (await patient)!.DisposeAsync();
        await NothingIsLeftAsync(store);
    }

    /// <summary>
    /// The holder is not asked: its member sees the key go, and its write carries the check into apply.
    /// </summary>
    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_holder_whose_lease_has_ended_is_told_and_cannot_write()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        LockHandle old = await new LoomLock(store, "jobs").AcquireAsync();
        Revision last = await old.Fenced.PutAsync(Key, "old"u8.ToArray());
        node.ClusterTime = 100 * Second;
        await using LockHandle now = await new LoomLock(store, "jobs").AcquireAsync();
        await Wait.UntilAsync(() => old.LostToken.IsCancellationRequested);
        Assert.That((old.IsHeld, old.LostReason), Is.EqualTo((false, "its key was deleted")));
        Assert.That(now.FencingToken, Is.GreaterThan(old.FencingToken));

        FenceLostException refused = (
            await Assert.ThrowsAsync<FenceLostException>(async () => await old.Fenced.PutAsync(Key, "late"u8.ToArray()))
        )!;
        Assert.That(
            (refused.Code, refused.Outcome, refused.Token),
            Is.EqualTo((LoomErrorCode.FenceLost, WriteOutcome.NotApplied, old.FencingToken))
        );
        Assert.That(refused.Message, Does.StartWith("LOOM1070: ").And.Contain("not applied"));
        Assert.That(async () => await old.Fenced.DeleteAsync(KeyRange.All), Throws.TypeOf<FenceLostException>());
        Assert.That(async () => await old.SetValueAsync(Key), Throws.TypeOf<FenceLostException>());
        Assert.That(store.Get(Key)!.ModRevision, Is.EqualTo(last));
        await old.DisposeAsync();
        Assert.That((await now.Fenced.DeleteAsync(KeyRange.Single(Key))).DeletedCount, Is.EqualTo(1));
    }

    /// <summary>
    /// A token may be handed to another process; a key that was deleted by hand is no claim any more, though its lease
    /// lives.
    /// </summary>
    [Test]
    public async Task A_claim_that_somebody_deletes_is_lost()
    {
        ILoomStore store = SuiteStore.Open();
        await using LockHandle hold = await new LoomLock(store, "jobs").AcquireAsync();
        FencedStore elsewhere = new(store, hold.FencingToken);
        await elsewhere.PutAsync(Key, Key);
        await store.DeleteAsync(KeyRange.Prefix("jobs/"));

        // Even before its holder has heard of it, and even when the same key is there again.
        await store.PutAsync(hold.FencingToken.Key, default, hold.Lease);
        Assert.That(async () => await elsewhere.PutAsync(Key, Key), Throws.TypeOf<FenceLostException>());
        Assert.That(async () => await hold.Fenced.PutAsync(Key, Key), Throws.TypeOf<FenceLostException>());
        await Wait.UntilAsync(() => hold.LostToken.IsCancellationRequested);
        FencedStore restored = new(store, hold.FencingToken with { Epoch = 3 });
        Assert.That(
            async () => await restored.PutAsync(Key, Key),
            Throws.TypeOf<FenceLostException>().With.Message.Contains("backup")
        );
    }

    /// <summary>
    /// Nothing is heard any more: the hold ends by this process's own clock, a tenth before the lease can, counted from
    /// when the last confirmed renewal was sent.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.OwnStore)]
    public async Task A_hold_whose_renewals_are_not_confirmed_is_lost_in_time()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        FakeTimeProvider time = new();
        await using LockHandle hold = await new LoomLock(
            store,
            "jobs",
            new LoomLockOptions { TimeToLive = TimeSpan.FromSeconds(20), TimeProvider = time }
        ).AcquireAsync();
        long granted = hold.RenewedLease.TrustedFrom;
        await StepAsync(time, TimeSpan.FromSeconds(7));
        await Wait.UntilAsync(() => hold.RenewedLease.TrustedFrom > granted);
        int faults = 0;
        node.Fault = _ =>
        {
            Interlocked.Increment(ref faults);
            return new RaftException(RaftErrorCode.NoQuorum, "cut off");
        };

        // The renewal was sent at 6 and a bit more than half a second (a third of twenty seconds, in steps of half a
        // second): it is trusted for eighteen.
        await StepAsync(time, TimeSpan.FromSeconds(7));
        await Wait.UntilAsync(() => Volatile.Read(ref faults) > 0);
        await StepAsync(time, TimeSpan.FromSeconds(10));
        Assert.That((hold.IsHeld, hold.LostToken.IsCancellationRequested), Is.EqualTo((true, false)), hold.LostReason);
        await StepAsync(time, TimeSpan.FromSeconds(1.5));
        await Wait.UntilAsync(() => hold.LostToken.IsCancellationRequested);
        Assert.That(hold.IsHeld, Is.False);
        Assert.That(hold.LostReason, Does.Contain("confirmed in time").And.Contain("cut off"));

        // The cluster still has the lease: what counts for a write is what stands there. But it is not renewed any
        // more.
        node.Fault = null;
        await hold.Fenced.PutAsync(Key, Key);
        long proposals = node.Proposals;
        await StepAsync(time, TimeSpan.FromSeconds(20));
        Assert.That(node.Proposals, Is.EqualTo(proposals));
    }

    [Test]
    public async Task A_time_to_live_longer_than_a_timer_can_hold_is_no_error([Values(60, 36_500)] int days)
    {
        ILoomStore store = SuiteStore.Open();
        await using LockHandle hold = await new LoomLock(
            store,
            "jobs",
            new LoomLockOptions { TimeToLive = TimeSpan.FromDays(days) }
        ).AcquireAsync();
        Assert.That((hold.IsHeld, hold.LostToken.IsCancellationRequested), Is.EqualTo((true, false)));
    }

    /// <summary>T1: that it counts suspension cannot be tried here; that it counts seconds can.</summary>
    [Test]
    [Needs(Need.OwnStore)]
    public async Task The_clock_of_holds_counts_as_the_system_s_does()
    {
        Assert.That(BootTime.For(TimeProvider.System), Is.SameAs(BootTime.Instance));
        Assert.That(BootTime.For(new StoreTime(static () => null)), Is.SameAs(BootTime.Instance));

        // The system's clock is read before and after each time: this thread may wait in between.
        long before = TimeProvider.System.GetTimestamp(),
            from = BootTime.Instance.GetTimestamp(),
            began = TimeProvider.System.GetTimestamp();
        await Task.Delay(200);
        TimeSpan least = TimeProvider.System.GetElapsedTime(began),
            counted = BootTime.Instance.GetElapsedTime(from),
            most = TimeProvider.System.GetElapsedTime(before),
            adjusted = TimeSpan.FromMilliseconds(10);
        Assert.That(counted, Is.InRange(least - adjusted, most + adjusted));
        FakeTimeProvider tests = new();
        Assert.That(BootTime.For(tests), Is.SameAs(tests));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_hold_that_is_renewed_goes_on()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        FakeTimeProvider time = new();
        await using LockHandle hold = await new LoomLock(
            store,
            "jobs",
            new LoomLockOptions { TimeProvider = time }
        ).AcquireAsync();
        long began = time.GetTimestamp();
        for (int renewal = 0; renewal < 12; renewal++)
        {
            long before = hold.RenewedLease.TrustedFrom;
            time.Advance(TimeSpan.FromSeconds(5));
            for (int waited = 1; hold.RenewedLease.TrustedFrom == before && hold.IsHeld; waited++)
            {
                // The wait for this renewal may have begun only after the clock was moved.
                time.Advance(TimeSpan.FromSeconds(waited % 100 == 0 ? 0.5 : 0));
                await Task.Delay(5);
            }

            node.ClusterTime = (long)time.GetElapsedTime(began).TotalSeconds * Second;
        }

        Assert.That((hold.IsHeld, hold.LostReason), Is.EqualTo((true, (string?)null)));
        await hold.DisposeAsync();
        Assert.That(
            (hold.IsHeld, hold.LostToken.IsCancellationRequested, hold.LostReason),
            Is.EqualTo((false, true, (string?)null)),
            "given back, not lost"
        );
    }

    /// <summary>
    /// What passes is tried again, a few times; what does not is the caller's, and nothing stays behind.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.OwnStore)]
    public async Task A_change_of_leader_on_the_way_is_ridden_out_and_no_quorum_is_not_waited_for_for_ever()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        int faults = 0;
        node.Fault = write =>
            write && ++faults % 2 == 1 ? new RaftException(RaftErrorCode.LeaderChanged, "moved") : null;
        await using (LockHandle hold = await new LoomLock(store, "jobs").AcquireAsync())
        {
            Assert.That(faults, Is.GreaterThanOrEqualTo(4), "grant and claim met one each");
        }

        node.Fault = _ => new RaftException(RaftErrorCode.NoQuorum, "gone");
        Assert.That(
            async () => await new LoomLock(store, "jobs").AcquireAsync(),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.NoQuorum)
        );
        node.Fault = null;
        await NothingIsLeftAsync(store);
    }

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.OwnStore)]
    public async Task A_lock_that_could_not_be_released_is_free_as_soon_as_the_cluster_responds()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        LockHandle hold = await new LoomLock(store, "jobs").AcquireAsync();
        int refused = 0;
        node.Fault = _ =>
        {
            refused++;
            return new RaftException(RaftErrorCode.NoQuorum, "not now");
        };

        await hold.DisposeAsync();
        await Wait.UntilAsync(() => refused > 4);
        node.Fault = null;

        // The cluster's time stands still, so only the holder can end the lease.
        await using LockHandle? next = await new LoomLock(store, "jobs").TryAcquireAsync(Wait.Timeout);
        Assert.That(next, Is.Not.Null);
    }

    /// <summary>A claim that is lost while it waits begins again at the end of the line, by itself.</summary>
    [Test]
    public async Task A_claim_that_is_lost_while_it_waits_begins_again()
    {
        ILoomStore store = SuiteStore.Open();
        LoomLock jobs = new(store, "jobs");
        LockHandle first = await jobs.AcquireAsync();
        Task<LockHandle> second = jobs.AcquireAsync();
        for (int round = 0; round < 2; round++)
        {
            await Wait.UntilAsync(() => Claims(store) == 2);
            KeyValue waiting = store
                .Local()
                .Range(new RangeQuery(KeyRange.Prefix("jobs/")))
                .KeyValues.Single(pair => pair.Lease != first.Lease);
            await store.Leases.RevokeAsync(waiting.Lease);
        }

        await Wait.UntilAsync(() => Claims(store) == 2);
        await first.DisposeAsync();
        await (await second).DisposeAsync();
        await NothingIsLeftAsync(store);
    }

    /// <summary>Waiters take up what a compaction took from them.</summary>
    [Test]
    public async Task Compactions_while_one_waits_change_nothing()
    {
        ILoomStore store = SuiteStore.Open();
        LoomLock jobs = new(store, "jobs");
        LockHandle first = await jobs.AcquireAsync();
        Task<LockHandle> second = jobs.AcquireAsync();
        await Wait.UntilAsync(() => Claims(store) == 2);
        for (int i = 0; i < 50; i++)
        {
            await store.Local().Maintenance.CompactAsync(await store.PutAsync(Key, Key));
        }

        Assert.That(first.IsHeld);
        await first.DisposeAsync();
        await (await second).DisposeAsync();
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_store_that_closes_ends_its_holds_at_once()
    {
        LoomStore store = ImmediateNode.OpenStore();
        await using LockHandle hold = await new LoomLock(store, "jobs").AcquireAsync();
        await store.DisposeAsync();
        await Wait.UntilAsync(() => hold.LostToken.IsCancellationRequested);
        Assert.That(hold.LostReason, Does.Contain("LOOM1010"));
    }

    /// <summary>
    /// Goal: once a later holder has written, no earlier one does, and nothing stays behind, whatever happens. Method:
    /// contenders that give up at random and write whether or not they believe to hold it, while leases end, claims are
    /// deleted, history goes, proposals are refused or their responses are lost; the guarded key's whole history is read.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.OwnStore)]
    public async Task Writes_under_a_lock_are_in_the_order_of_its_holders([Values(1, 2, 3)] int seed)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        using CancellationTokenSource over = new();
        List<long> written = [];
        Task watching = Task.Run(async () =>
        {
            await foreach (WatchBatch batch in store.WatchAsync(KeyRange.Single(Key), new Revision(2), over.Token))
            {
                written.AddRange(batch.Events.Select(change => BitConverter.ToInt64(change.KeyValue.Value.Span)));
            }
        });
        long began = Environment.TickCount64;
        int refused = 0;
        int held = 0;
        Task[] contenders =
        [
            .. Enumerable.Range(0, 5).Select(i => Task.Run(() => ContendAsync(new Random((seed * 100) + i)))),
        ];
        await ChaosAsync(new Random(seed));
        await Task.WhenAll(contenders);
        node.Fault = null;
        node.LostResponse = null;
        TestContext.Out.WriteLine($"{held} holds, {written.Count} writes, {refused} refused");
        Assert.That(HaveAllHappened(), Is.True, "nothing happened");

        // What could not be revoked goes with its time.
        node.ClusterTime += 1000 * Second;
        await Wait.UntilAsync(() =>
            Claims(store) == 0 && store.Leases.ListAsync().GetAwaiter().GetResult().Ids.Count == 0
        );
        await over.CancelAsync();
        Assert.That(async () => await watching, Throws.InstanceOf<OperationCanceledException>());
        Assert.That(written, Is.Ordered);

        bool HaveAllHappened() => held > 3 && Volatile.Read(ref refused) > 3 && written.Count > 3;

        // Two and a half seconds, and longer where the machine is so slow that not enough has happened.
        bool IsOver() =>
            Environment.TickCount64 - began is long passed
            && (passed > 60_000 || (passed > 2_500 && HaveAllHappened()));

        async Task ContendAsync(Random random)
        {
            while (!IsOver())
            {
                using CancellationTokenSource timeout = new(random.Next(5, 400));
                try
                {
                    await using LockHandle hold = await new LoomLock(store, "jobs").AcquireAsync(timeout.Token);
                    Interlocked.Increment(ref held);
                    for (int i = random.Next(12); i >= 0; i--)
                    {
                        await Task.Delay(random.Next(3));
                        await WriteAsync(hold);
                    }

                    if (random.Next(3) == 0)
                    {
                        await hold.DisposeAsync();
                        await WriteAsync(hold);
                    }
                }
                catch (OperationCanceledException) { }
                catch (LoomException exception) when (exception is not FenceLostException) { }
                catch (FenceLostException)
                {
                    Interlocked.Increment(ref refused);
                }
            }
        }

        async Task WriteAsync(LockHandle hold)
        {
            try
            {
                await hold.Fenced.PutAsync(Key, BitConverter.GetBytes(hold.FencingToken.Revision.Number));
            }
            catch (LoomException exception) when (exception is not FenceLostException) { }
        }

        async Task ChaosAsync(Random random)
        {
            while (!IsOver())
            {
                int luck = random.Next(4);
                node.Fault = write =>
                    write && luck == 1 && Random.Shared.Next(3) == 0
                        ? new RaftException(RaftErrorCode.LeaderChanged, "moved")
                        : null;
                node.LostResponse = () =>
                    luck == 2 && Random.Shared.Next(3) == 0
                        ? new RaftException(RaftErrorCode.DeadlineExceeded, "lost", WriteOutcome.Unknown)
                        : null;
                await Task.Delay(random.Next(20));
                try
                {
                    switch (random.Next(8))
                    {
                        case 0:
                            node.ClusterTime += 100 * Second;
                            break;
                        case 1
                            when store.Range(new RangeQuery(KeyRange.Prefix("jobs/"))).KeyValues
                                is { Count: > 0 } claims:
                            await store.DeleteAsync(KeyRange.Single(claims[random.Next(claims.Count)].Key));
                            break;
                        case 2:
                            await store.Maintenance.CompactAsync(store.Status.Revision);
                            break;
                    }
                }
                catch (LoomException) { }
            }
        }
    }

    private static long Claims(ILoomStore store) =>
        store.Local().Range(new RangeQuery(KeyRange.Prefix("jobs/")) { CountOnly = true }).TotalCount;

    private static async Task NothingIsLeftAsync(ILoomStore store)
    {
        Assert.That(Claims(store), Is.Zero);
        Assert.That((await store.Leases.ListAsync()).Ids, Is.Empty);
    }

    /// <summary>Moves the clock in small steps, and lets what it wakes run in between.</summary>
    private static async Task StepAsync(FakeTimeProvider time, TimeSpan by)
    {
        for (TimeSpan gone = TimeSpan.Zero; gone < by; gone += TimeSpan.FromSeconds(0.5))
        {
            time.Advance(TimeSpan.FromSeconds(0.5));
            await Task.Delay(10);
        }
    }
}
