using System.Text;
using Loom.Core.Locks;
using Loom.Testing;
using NUnit.Framework;

namespace Loom.Store.Tests.Testing;

/// <summary>Goal: the store in memory is the real one, and its leases end when the test says so.</summary>
internal sealed class LoomTestStoreTests
{
    private static readonly TimeSpan Tick = TimeSpan.FromTicks(1);
    private static readonly TimeSpan Life = TimeSpan.FromSeconds(15);

    [Test]
    public async Task A_lease_ends_at_the_very_tick_at_which_it_is_due()
    {
        await using LoomTestStore test = new();
        await test.AdvanceAsync(TimeSpan.FromDays(1));
        long lease = await test.Store.LeaseAsync("a", Life);

        await test.AdvanceAsync(TimeSpan.FromSeconds(5));
        Assert.That(
            (await test.Store.Leases.GetAsync(new LeaseId(lease))).Remaining,
            Is.EqualTo(TimeSpan.FromSeconds(10))
        );
        await test.AdvanceAsync(TimeSpan.FromSeconds(10) - Tick);
        Assert.That(test.Store.Read("a"), Is.EqualTo("here"));
        await test.AdvanceAsync(Tick);
        Assert.That(test.Store.Read("a"), Is.Null);
    }

    [Test]
    public async Task In_one_advance_of_years_a_watch_sees_leases_end_in_the_order_of_their_times()
    {
        await using LoomTestStore test = new();
        await test.Store.LeaseAsync("k/late", TimeSpan.FromDays(300));
        await test.Store.LeaseAsync("k/early", Life);
        await using IAsyncEnumerator<WatchBatch> watch = test
            .Store.WatchAsync(KeyRange.Prefix("k/"))
            .GetAsyncEnumerator();

        await test.AdvanceAsync(TimeSpan.FromDays(3650));

        List<(string, long)> ended = [];
        while (ended.Count < 2 && await watch.MoveNextAsync().AsTask().WaitAsync(Texts.Timeout))
        {
            ended.AddRange(
                watch.Current.Events.Select(e =>
                    (Encoding.UTF8.GetString(e.KeyValue.Key.Span), e.KeyValue.ModRevision.Number)
                )
            );
        }

        Assert.That(ended, Is.EqualTo(new[] { ("k/early", 4L), ("k/late", 5L) }));
    }

    [Test]
    public async Task More_leases_than_one_entry_ends_have_all_ended_when_the_advance_returns()
    {
        await using LoomTestStore test = new();
        await Task.WhenAll(Enumerable.Range(0, 300).Select(i => test.Store.LeaseAsync($"k/{i}", Life)));
        Assert.That(test.Store.Claims("k"), Is.EqualTo(300));
        await test.AdvanceAsync(Life);
        Assert.That(test.Store.Claims("k"), Is.Zero);
    }

    [Test]
    public async Task A_holder_and_a_waiter_keep_their_places_across_a_long_advance()
    {
        await using LoomTestStore test = new(new LoomOptions { RequestTimeout = Texts.Timeout });
        LoomLock jobs = new(test.Store, "jobs");
        LockHandle hold = await jobs.AcquireAsync();
        Task<LockHandle> waiter = test.Store.LockAsync("jobs", Timeout.InfiniteTimeSpan);

        // The waiter is still on its way into the queue when the clock begins to move.
        await test.AdvanceAsync(TimeSpan.FromMinutes(30));

        Assert.That(hold.LostToken.IsCancellationRequested, Is.False, hold.LostReason);
        await test.Store.GetAsync("a"u8.ToArray(), ReadConsistency.AtLeast(hold.FencingToken.Revision.Next));
        await hold.Fenced.WriteAsync("a", "1");
        Assert.That(waiter.IsCompleted, Is.False);
        await hold.DisposeAsync();
        await using LockHandle next = await waiter.WaitAsync(Texts.Timeout);
        Assert.That(next.FencingToken.Revision, Is.EqualTo(hold.FencingToken.Revision.Next), "its first claim");
    }

    /// <summary>The code behind this clock's timers runs on other threads, so only the holder's brake stops the clock.</summary>
    [Test]
    public async Task The_clock_waits_for_a_holder_whose_thread_is_late()
    {
        await using LoomTestStore test = new();
        LoomLockOptions late = new() { TimeProvider = new LateTime(test.Time) };
        await using LockHandle hold = await new LoomLock(test.Store, "jobs", late).AcquireAsync();
        await test.AdvanceAsync(Life * 4);
        Assert.That((hold.LostToken.IsCancellationRequested, test.Store.Claims("jobs")), Is.EqualTo((false, 1L)));
    }

    [Test]
    public async Task A_killed_process_gives_nothing_back_and_its_lock_ends_with_its_lease()
    {
        await using LoomTestStore test = new();
        LoomTestProcess worker = test.StartProcess();
        LockHandle dead = await new LoomLock(worker.Store, "jobs").AcquireAsync();
        await using LockHandle other = await new LoomLock(test.Store, "other").AcquireAsync();

        worker.Kill();

        Assert.That(() => worker.Store.WriteAsync("a", "1"), Throws.InstanceOf<LoomException>());
        await test.AdvanceAsync(Life - Tick);
        Assert.That(dead.LostToken.IsCancellationRequested);
        await dead.DisposeAsync();
        Assert.That(test.Store.Claims("jobs"), Is.EqualTo(1));
        await test.AdvanceAsync(Tick);
        Assert.That((test.Store.Claims("jobs"), test.Store.Claims("other")), Is.EqualTo((0L, 1L)));
    }

    [Test]
    public async Task A_paused_holder_keeps_its_lock_for_a_short_pause_and_cannot_write_after_a_long_one()
    {
        await using LoomTestStore test = new();
        LoomTestProcess worker = test.StartProcess();
        await using LockHandle hold = await new LoomLock(worker.Store, "jobs").AcquireAsync();

        worker.Pause();
        await test.AdvanceAsync(TimeSpan.FromSeconds(12));
        await worker.ResumeAsync();
        await test.AdvanceAsync(Life * 2);
        await hold.Fenced.WriteAsync("a", "in time");

        worker.Pause();
        await test.AdvanceAsync(Life);
        await worker.ResumeAsync();
        Assert.That(() => hold.Fenced.WriteAsync("a", "late"), Throws.InstanceOf<FenceLostException>());
        Assert.That(test.Store.Read("a"), Is.EqualTo("in time"));
    }

    [Test]
    public async Task Work_behind_a_timer_is_done_before_the_clock_moves_on()
    {
        DateTimeOffset start = new(2030, 5, 1, 12, 0, 0, TimeSpan.FromHours(2));
        await using LoomTestStore test = new(start: start);
        long lease = await test.Store.LeaseAsync("a", Life);
        List<DateTimeOffset> seen = [];
        async Task RenewAsync()
        {
            for (int i = 0; i < 5; i++)
            {
                await Task.Delay(TimeSpan.FromSeconds(10), test.Time).ConfigureAwait(false);
                await test.Store.Leases.KeepAliveAsync(new LeaseId(lease)).ConfigureAwait(false);
                await test.Store.WriteAsync("b", "1").ConfigureAwait(false);
                seen.Add(test.Store.Time.GetUtcNow());
            }
        }

        Task renewing = RenewAsync();
        await test.AdvanceAsync(TimeSpan.FromMinutes(1));

        Assert.That(renewing.IsCompletedSuccessfully);
        Assert.That(seen, Is.EqualTo(Enumerable.Range(1, 5).Select(i => start.AddSeconds(10 * i))));
        Assert.That(test.Store.Read("a"), Is.EqualTo("here"));
    }

    [Test]
    public async Task An_endless_loop_of_calls_behind_a_timer_does_not_hold_the_clock()
    {
        await using LoomTestStore test = new();
        using CancellationTokenSource stop = new(Texts.Timeout);
        async Task SpinAsync()
        {
            await Task.Delay(Life, test.Time).ConfigureAwait(false);
            while (!stop.IsCancellationRequested)
            {
                await test.Store.ReadBarrierAsync().ConfigureAwait(false);
            }
        }

        Task spinning = SpinAsync();
        await test.AdvanceAsync(Life * 2);
        Assert.That(spinning.IsCompleted, Is.False);
        await stop.CancelAsync();
        await spinning;
    }

    [Test]
    public async Task Timers_repeat_and_stop_and_one_that_is_due_now_needs_no_advance()
    {
        await using LoomTestStore test = new();
        int ticks = 0;
        using (test.Time.CreateTimer(_ => ticks++, null, Life, Life))
        {
            await Task.WhenAll(test.AdvanceAsync(Life * 2), test.AdvanceAsync(Life * 1.5));
        }

        await test.AdvanceAsync(Life * 5);
        Assert.That(ticks, Is.EqualTo(3));

        TaskCompletionSource fired = new();
        using ITimer now = test.Time.CreateTimer(_ => fired.SetResult(), null, TimeSpan.Zero, Timeout.InfiniteTimeSpan);
        await fired.Task.WaitAsync(Texts.Timeout);
    }

    [Test]
    public async Task Limits_count_and_the_settings_of_a_real_cluster_do_not()
    {
        LoomOptions options = new()
        {
            Name = "east1",
            JoinOnly = true,
            MaxRequestBytes = 2048 * 1024,
        };
        await using LoomTestStore test = new(options);
        await test.Store.WriteAsync("a", new string('x', 2000 * 1024));
        Assert.That(
            (
                await Assert.CatchAsync<LoomException>(() => test.Store.WriteAsync("a", new string('x', 2100 * 1024)))
            )!.Code,
            Is.EqualTo(LoomErrorCode.RequestTooLarge)
        );
        Assert.That(
            () => new LoomTestStore(new LoomOptions { PasswordCost = 1 }),
            Throws.ArgumentException.With.Message.Contains("PasswordCost")
        );
    }

    [Test]
    public async Task A_backup_of_it_is_whole()
    {
        await using LoomTestStore test = new();
        Revision at = await test.Store.WriteAsync("a", "1");
        DirectoryInfo directory = Directory.CreateTempSubdirectory("loom-testing-");
        try
        {
            await using Stream backup = await test.Store.Maintenance.OpenBackupAsync();
            LoomBackupReport report = await LoomBackup.SaveAsync(backup, Path.Combine(directory.FullName, "backup"));
            Assert.That(report.Revision, Is.EqualTo(at));
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    [Test]
    public async Task The_clock_goes_neither_back_nor_beyond_what_leases_count_nor_on_after_the_end()
    {
        LoomTestStore test = new();
        LoomTestProcess process = test.StartProcess();
        Assert.That(() => test.AdvanceAsync(-Tick), Throws.InstanceOf<ArgumentOutOfRangeException>());
        Assert.That(() => test.AdvanceAsync(TimeSpan.MaxValue), Throws.InstanceOf<ArgumentOutOfRangeException>());
        await test.DisposeAsync();
        await test.DisposeAsync();
        Assert.That(() => test.AdvanceAsync(Tick), Throws.InstanceOf<ObjectDisposedException>());
        Assert.That(() => process.Store.Read("a"), Throws.InstanceOf<LoomException>());
    }

    private sealed class LateTime(TimeProvider time) : TimeProvider, IBrakedClock
    {
        public override long TimestampFrequency => time.TimestampFrequency;

        public override long GetTimestamp() => time.GetTimestamp();

        public IClockBrake Brake() => ((IBrakedClock)time).Brake();

        public IDisposable Watch(IBackgroundWork work) => ((IBrakedClock)time).Watch(work);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            time.CreateTimer(
                _ => Task.Delay(2).ContinueWith(_ => callback(state), TaskScheduler.Default),
                null,
                dueTime,
                period
            );
    }
}
