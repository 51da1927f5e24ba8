using System.Reflection;
using Loom.Jobs;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Records;

/// <summary>A transaction on a decorator is as safe as one on the store behind it.</summary>
internal sealed class DecoratedStoreTests
{
    private static readonly TimeSpan Hang = TimeSpan.FromSeconds(30);

    [Test]
    public async Task A_plain_write_inside_the_function_is_refused([Values] bool hidesCluster)
    {
        await using LoomStore bare = ImmediateNode.OpenStore();
        ILoomStore store = Decorator.Of(bare, hidesCluster: hidesCluster);
        Func<Task>[] writes =
        [
            async () => await new JobQueue(store, "mail").EnqueuePlainAsync("ann"),
            async () => await store.PutAsync("k", 1),
            async () => await store.DeleteAsync(KeyRange.All),
            async () => await bare.PutAsync("k", 1),
        ];

        foreach (Func<Task> write in writes)
        {
            Assert.That(
                async () => await store.CommitAsync(_ => write()),
                Throws.InvalidOperationException.With.Message.Contains("wrote to the store directly")
            );
        }

        Assert.That(bare.RawKeys(), Is.Empty);
    }

    [Test]
    public async Task A_write_to_another_store_is_allowed()
    {
        await using LoomStore bare = ImmediateNode.OpenStore();
        await using LoomStore other = ImmediateNode.OpenStore();
        await Decorator.Of(bare).CommitAsync(async _ => await other.PutAsync("k", 1));
        Assert.That(other.Get<int>("k"), Is.EqualTo(1));
    }

    [Test]
    public async Task A_plain_read_is_part_of_the_transaction([Range(0, 6)] int form)
    {
        await using LoomStore bare = ImmediateNode.OpenStore();
        ILoomStore store = Decorator.Of(bare);
        LoomMap<string, int> map = new(store, "m");
        await map.PutAsync("k", 1);
        string key = bare.RawKeys().Single();
        Func<Task<int>>[] reads =
        [
            async () => await store.GetAsync<int>(key),
            async () => (await store.GetRecordAsync<int>(key))!.Value,
            async () => (await store.GetAsync(key))!.Value.Span[0] - '0',
            async () => (await store.RangeAsync(KeyRange.Single(key))).KeyValues[0].Value.Span[0] - '0',
            async () => await map.GetAsync("k"),
            async () => (await map.GetRecordAsync("k"))!.Value,
            async () => (await map.All().FirstOrDefaultAsync())!.Value,
        ];

        await store.CommitAsync(async t =>
        {
            int read = await reads[form]();
            if (read == 1)
            {
                Shop.Outside(async () => await map.PutAsync("k", 2));
            }

            t.Put("copy", read);
        });

        Assert.That(bare.Get<int>("copy"), Is.EqualTo(2));
    }

    [Test]
    public async Task Jobs_and_the_reads_of_a_decorated_replica_are_part_of_the_transaction()
    {
        await using LoomStore bare = ImmediateNode.OpenStore();
        ILoomReplica store = OtherProcess.Of(bare);
        JobQueue jobs = new(store, "mail");
        string id = (await jobs.EnqueuePlainAsync("ann")).Id;
        List<(JobState, int)> seen = [];

        await store.CommitAsync(async t =>
        {
            t.Put("k", 7);
            seen.Add(((await jobs.GetAsync(id))!.Info.State, store.Get<int>("k")));
            Shop.Outside(async () => await jobs.CancelAsync(id));
        });

        Assert.That(seen, Is.EqualTo([(JobState.Waiting, 7), (JobState.Cancelled, 7)]));
    }

    [Test]
    public async Task A_decorator_may_await_before_it_reads()
    {
        await using LoomStore bare = ImmediateNode.OpenStore();
        ILoomStore store = Decorator.Of(bare, token => Task.Delay(1, token));
        await bare.PutAsync("k", 1);

        await Task.Run(async () => await store.CommitAsync(async t => t.Put("k", await t.GetAsync<int>("k") + 1)))
            .WaitAsync(Hang);

        Assert.That(bare.Get<int>("k"), Is.EqualTo(2));
    }

    [Test]
    public async Task The_token_of_the_commit_ends_a_read_that_waits_in_the_decorator()
    {
        await using LoomStore bare = ImmediateNode.OpenStore();
        using CancellationTokenSource stop = new();
        ILoomStore store = Decorator.Of(bare, token => Task.WhenAll(stop.CancelAsync(), Task.Delay(-1, token)));

        Task commit = Task.Run(async () => await store.CommitAsync(async t => await t.GetAsync("k"), stop.Token));

        Assert.That(() => commit.WaitAsync(Hang), Throws.InstanceOf<OperationCanceledException>());
    }

    internal class Decorator : DispatchProxy
    {
        private ILoomStore inner = null!;
        private Func<CancellationToken, Task>? beforeRange;
        private bool hidesCluster;

        public static ILoomStore Of(
            ILoomStore inner,
            Func<CancellationToken, Task>? beforeRange = null,
            bool hidesCluster = false
        )
        {
            ILoomStore store = Create<ILoomStore, Decorator>();
            Decorator own = (Decorator)store;
            (own.inner, own.beforeRange, own.hidesCluster) = (inner, beforeRange, hidesCluster);
            return store;
        }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            args is [RangeQuery query, ReadConsistency consistency, CancellationToken token] && beforeRange is not null
                ? new ValueTask<RangeResult>(RangeAsync(query, consistency, token))
            : hidesCluster && targetMethod!.ReturnType == typeof(ILoomCluster) ? Create<ILoomCluster, Decorator>()
            : targetMethod!.Invoke(inner, BindingFlags.DoNotWrapExceptions, null, args, null);

        private async Task<RangeResult> RangeAsync(RangeQuery query, ReadConsistency consistency, CancellationToken ct)
        {
            await beforeRange!(ct);
            return await inner.RangeAsync(query, consistency, ct);
        }
    }
}
