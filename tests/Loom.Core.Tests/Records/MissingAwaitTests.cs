using System.Diagnostics;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>X2: a function that forgets to await a helper does not commit the other half of its writes.</summary>
[OnEachStore]
internal sealed class MissingAwaitTests
{
    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_read_that_is_under_way_fails_the_commit([Values] bool isQuery)
    {
        await using LoomStore inner = ImmediateNode.OpenStore(out _);
        SlowReads store = new(inner);
        Task forgotten = null!;

        Task commit = store.CommitAsync(t =>
        {
            t.Put("ann", -80);
            forgotten = isQuery ? t.Query(store.Map<int, int>("m").All()).KeysAsync() : AddAsync(t, "bob", 80);
        });
        await Assert.ThatAsync(() => commit, Throws.InvalidOperationException.With.Message.Contains("missing await"));
        store.Response.SetResult();

        await Assert.ThatAsync(() => forgotten, Throws.InvalidOperationException);
        Assert.That(inner.RawKeys("ann"), Is.Empty);
    }

    /// <summary>Whether the forgotten helper ends in time depends on the store, and both outcomes are right.</summary>
    [Test]
    public async Task A_transfer_with_a_missing_await_is_whole_or_refused([Range(0, 2)] int way)
    {
        ILoomStore store = SuiteStore.Open();
        Task forgotten = Task.CompletedTask;
        Task commit = store.CommitAsync(async t =>
        {
            await (way == 0 ? AddAsync(t, "ann", -80) : Task.CompletedTask);
            forgotten = way == 2 ? UpdateBothAsync(t) : AddAsync(t, "bob", 80);
            await (way == 1 ? AddAsync(t, "ann", -80) : Task.CompletedTask);
        });
        await commit.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await forgotten.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        int moved = commit.Exception?.InnerException is InvalidOperationException ? 0 : 80;
        Assert.That((await store.GetAsync<int>("ann"), await store.GetAsync<int>("bob")), Is.EqualTo((-moved, moved)));

        static async Task UpdateBothAsync(LoomTransaction t)
        {
            await t.UpdateAsync<int>("ann", balance => balance - 80).ConfigureAwait(false);
            await t.UpdateAsync<int>("bob", balance => balance + 80).ConfigureAwait(false);
        }
    }

    [Test]
    public async Task A_forgotten_helper_that_waits_for_a_barrier_or_blocks_is_whole_or_refused([Values] bool blocks)
    {
        ILoomStore store = SuiteStore.Open();
        Task forgotten = Task.CompletedTask;
        Task commit = store.CommitAsync(async t =>
        {
            forgotten = MoveAsync(t);
            await (blocks ? AddAsync(t, "other", 1) : Task.CompletedTask);
        });
        await commit.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await forgotten.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        int moved = commit.Exception?.InnerException is InvalidOperationException ? 0 : 80;
        Assert.That((await store.GetAsync<int>("ann"), await store.GetAsync<int>("bob")), Is.EqualTo((-moved, moved)));

        async Task MoveAsync(LoomTransaction t)
        {
            t.Put("ann", -80);
            if (blocks)
            {
                await t.GetAsync<int>("rate");

                // This stands for a synchronous call to another service.
                Thread.Sleep(100);
            }
            else
            {
                await store.ReadBarrierAsync();
            }

            t.Put("bob", 80);
        }
    }

    /// <summary>
    /// The commit waits 10 s for the helper's second put, and must then refuse the half that it has. If the function
    /// blocks as well, the helper runs beside it in place of after it. OpenReads counts that case separately.
    /// </summary>
    [TestCase(true)]
    [TestCase(false, Category = Tier.Full)]
    [Category(Tier.Slow)]
    [Needs(Need.OwnStore)]
    public async Task A_forgotten_helper_that_stays_blocked_fails_the_commit(bool functionBlocks)
    {
        await using LoomStore inner = ImmediateNode.OpenStore(out _);
        SlowReads store = new(inner);
        using SemaphoreSlim hasRead = new(0);
        using SemaphoreSlim mayGoOn = new(0);
        Task forgotten = null!;

        Task commit = store.CommitAsync(async t =>
        {
            forgotten = MoveAsync(t);
            store.Response.SetResult();
            if (functionBlocks)
            {
                Assert.That(hasRead.Wait(Wait.Timeout), Is.True);
            }
            else
            {
                Assert.That(await hasRead.WaitAsync(Wait.Timeout), Is.True);
            }
        });
        await commit.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        mayGoOn.Release();

        await Assert.ThatAsync(() => commit, Throws.InvalidOperationException.With.Message.Contains("missing await"));
        await Assert.ThatAsync(() => forgotten, Throws.InvalidOperationException);
        Assert.That(inner.RawKeys("ann"), Is.Empty);

        async Task MoveAsync(LoomTransaction t)
        {
            t.Put("ann", -80);
            await t.GetAsync<int>("rate").ConfigureAwait(false);
            hasRead.Release();
            Assert.That(mayGoOn.Wait(Wait.Timeout), Is.True);
            t.Put("bob", 80);
        }
    }

    /// <summary>
    /// An await first asks whether its task is complete, and then registers its continuation. If the task completes in
    /// between, .NET runs that continuation on another thread, where it would race with the commit.
    /// </summary>
    [Test]
    public async Task A_response_waits_until_the_function_has_reached_its_await([Values] bool isUpdate)
    {
        ILoomStore store = SuiteStore.Open();
        await store.UpdateAsync<int>("ann", _ => 100);
        bool hasReturnedEarly = false;

        // The function spins, so it must not hold a thread that the response needs.
        await Task
            .Factory.StartNew(
                () => store.CommitAsync(SpinAsync),
                CancellationToken.None,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default
            )
            .Unwrap();

        Assert.That(hasReturnedEarly, Is.False);

        async Task SpinAsync(LoomTransaction t)
        {
            Stopwatch clock = Stopwatch.StartNew();
            Task<int> call = isUpdate ? t.UpdateAsync<int>("ann", balance => balance - 80) : ReadAsync(t);
            bool hasToWait = !call.IsCompleted;
            while (!call.IsCompleted && clock.ElapsedMilliseconds < 100)
            {
                Thread.SpinWait(100);
            }

            // After 250 ms a response rightly stops waiting, which happens if this thread has stood still.
            hasReturnedEarly |= hasToWait && call.IsCompleted && clock.ElapsedMilliseconds < 200;
            await call;
        }

        static async Task<int> ReadAsync(LoomTransaction t) => await t.GetAsync<int>("ann").ConfigureAwait(false);
    }

    [Test]
    public async Task A_forgotten_helper_does_not_wait_for_the_context_of_the_caller()
    {
        ILoomStore store = SuiteStore.Open();
        SynchronizationContext? outer = SynchronizationContext.Current;

        SynchronizationContext.SetSynchronizationContext(new BusyContext());
        Task commit = store.CommitAsync(t =>
        {
            _ = UpdateBothAsync(t);
        });
        SynchronizationContext.SetSynchronizationContext(outer);
        await commit;

        Assert.That((await store.GetAsync<int>("ann"), await store.GetAsync<int>("bob")), Is.EqualTo((-80, 80)));

        static async Task UpdateBothAsync(LoomTransaction t)
        {
            await t.UpdateAsync<int>("ann", balance => balance - 80);
            await t.UpdateAsync<int>("bob", balance => balance + 80);
        }
    }

    [Test]
    public async Task A_function_that_blocks_on_its_update_gets_the_result()
    {
        ILoomStore store = SuiteStore.Open();

#pragma warning disable RS0030 // Users do block.
        await store.CommitAsync(t => t.Put("copy", t.UpdateAsync<int>("n", n => n + 1).Result));
#pragma warning restore RS0030

        Assert.That(await store.GetAsync<int>("copy"), Is.EqualTo(1));
    }

    [Test]
    public async Task Helpers_that_are_awaited_together_all_count()
    {
        ILoomStore store = SuiteStore.Open();

        await store.CommitAsync(t => Task.WhenAll(Enumerable.Range(0, 20).Select(i => AddAsync(t, $"n/{i}", 1))));

        Assert.That(await store.ListAsync<int>("n/").CountAsync(), Is.EqualTo(20));
    }

    private static async Task AddAsync(LoomTransaction t, string key, int amount) =>
        t.Put(key, await t.GetAsync<int>(key).ConfigureAwait(false) + amount);

    /// <summary>A context, such as that of a Blazor circuit, which does not get to what is posted to it.</summary>
    private sealed class BusyContext : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) { }
    }

    private sealed class SlowReads(ILoomReplica inner) : ForwardingStore(inner)
    {
        public TaskCompletionSource Response { get; } = new();

        public override async ValueTask<RangeResult> RangeAsync(
            RangeQuery query,
            ReadConsistency consistency,
            CancellationToken cancellationToken = default
        )
        {
            await Response.Task;
            return await base.RangeAsync(query, consistency, cancellationToken);
        }
    }
}
