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
            forgotten = isQuery ? t.Query(store.Map<int, int>("m")).KeysAsync() : AddAsync(t, "bob", 80);
        });
        await Assert.ThatAsync(() => commit, Throws.InvalidOperationException.With.Message.Contains("missing await"));
        store.Response.SetResult();

        await Assert.ThatAsync(() => forgotten, Throws.InvalidOperationException);
        Assert.That(inner.RawKeys("ann"), Is.Empty);
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_function_without_writes_may_leave_a_read_behind()
    {
        await using LoomStore inner = ImmediateNode.OpenStore(out _);
        SlowReads store = new(inner);
        Task<int> unused = null!;

        Task<string> commit = store.CommitAsync(t =>
        {
            unused = t.GetAsync<int>("rate").AsTask();
            return "not needed";
        });
        store.Response.SetResult();

        Assert.That((await commit, await unused), Is.EqualTo(("not needed", 0)));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_forgotten_helper_that_writes_behind_its_read_fails_the_commit_until_it_is_awaited()
    {
        await using LoomStore inner = ImmediateNode.OpenStore(out _);
        SlowReads store = new(inner);

        Task commit = store.CommitAsync(t =>
        {
            _ = AddAsync(t, "bob", 80);
        });
        store.Response.SetResult();

        await Assert.ThatAsync(() => commit, Throws.InvalidOperationException.With.Message.Contains("missing await"));
        await store.CommitAsync(async t => await AddAsync(t, "bob", 80));
        Assert.That(inner.Get<int>("bob"), Is.EqualTo(80));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task The_commit_waits_for_code_that_runs_behind_a_response([Values] bool isCancelled)
    {
        await using LoomStore inner = ImmediateNode.OpenStore(out _);
        SlowReads store = new(inner);
        using CancellationTokenSource cancel = new();
        TaskCompletionSource hasRead = new();

        Task commit = store.CommitAsync(
            async t =>
            {
                _ = MoveAsync(t);
                await hasRead.Task.ConfigureAwait(false);
            },
            cancel.Token
        );
        await Task.Run(store.Response.SetResult);

        await Assert.ThatAsync(
            () => commit,
            isCancelled ? Throws.InstanceOf<OperationCanceledException>() : Throws.Nothing
        );
        int moved = isCancelled ? 0 : 80;
        Assert.That((inner.Get<int>("ann"), inner.Get<int>("bob")), Is.EqualTo((-moved, moved)));

        async Task MoveAsync(LoomTransaction t)
        {
            t.Put("ann", -80);
            await t.GetAsync<int>("rate").ConfigureAwait(false);

            // The function returns during this call.
            hasRead.SetResult();
            if (isCancelled)
            {
#pragma warning disable CA1849 // The helper must not reach an await.
                cancel.Cancel();
#pragma warning restore CA1849
            }

            t.Put("bob", 80);
        }
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_forgotten_helper_does_not_wait_for_the_context_of_the_caller()
    {
        await using LoomStore inner = ImmediateNode.OpenStore(out _);
        SlowReads store = new(inner);
        SynchronizationContext? outer = SynchronizationContext.Current;

        SynchronizationContext.SetSynchronizationContext(new BusyContext());
        Task commit = store.CommitAsync(t =>
        {
            _ = UpdateBothAsync(t);
        });
        SynchronizationContext.SetSynchronizationContext(outer);
        await Task.Run(store.Response.SetResult);
        await commit;

        Assert.That((inner.Get<int>("ann"), inner.Get<int>("bob")), Is.EqualTo((-80, 80)));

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
