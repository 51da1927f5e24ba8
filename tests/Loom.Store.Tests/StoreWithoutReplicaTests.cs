using System.Reflection;
using Loom.Jobs;
using Loom.Store.Tests.Records;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests;

/// <summary>Records, jobs and locks work on an <see cref="ILoomStore"/> that is no replica, as a remote client is.</summary>
internal sealed class StoreWithoutReplicaTests
{
    private LoomStore replica = null!;
    private ILoomStore store = null!;

    [SetUp]
    public void Open()
    {
        replica = ImmediateNode.OpenStore();
        store = DispatchProxy.Create<ILoomStore, Remote>();
        ((Remote)store).Inner = replica;
        Assert.That(store, Is.Not.InstanceOf<ILoomReplica>());
    }

    [TearDown]
    public async Task CloseAsync()
    {
        await store.DisposeAsync();
        await replica.DisposeAsync();
    }

    [Test]
    public async Task Records()
    {
        LoomMap<int, User> users = new(store, "users");
        LoomIndex<int, int, User> byAge = users.AddIndex("age", user => user.Age);
        await users.PutAsync(1, new User("ann", 30, new string('x', 1000)), TimeSpan.FromHours(1));
        await users.PutAsync(2, new User("bob", 40));
        await store.CommitAsync(async t =>
        {
            User? bob = await t.GetAsync(users, 2);
            await t.Put(users, 2, bob! with { Age = 20 }).UpdateAsync<int>("changes", count => count + 1);
        });

        Assert.That(await byAge.All().KeysAsync(), Is.EqualTo([2, 1]));
        Assert.That((await users.GetAsync(1))!.Notes, Has.Length.EqualTo(1000));
        Assert.That(await store.IncrementAsync("changes", 1), Is.EqualTo(2));
    }

    [Test]
    public async Task A_job()
    {
        JobQueue jobs = new(store, "mail");
        EnqueueResult added = await jobs.EnqueuePlainAsync("ann");
        await using ManualWorker worker = jobs.OpenManualWorker();
        JobContext job = await worker.NextAsync();
        await job.CompleteAsync(t => t.Put("sent", job.GetPayload<string>()));

        Assert.That((await jobs.GetAsync(added.Id))!.Info.State, Is.EqualTo(JobState.Done));
        Assert.That(await store.GetAsync<string>("sent"), Is.EqualTo("ann"));
    }

    [Test]
    public async Task A_lock_with_a_waiter()
    {
        LoomLock gate = new(store, "gate");
        LockHandle first = await gate.AcquireAsync();
        Task<LockHandle> waiting = gate.AcquireAsync().AsTask();
        Assert.That(
            () => replica.Status.WatchCount,
            Is.EqualTo(3).After(60_000, 5),
            "one of the holder, two of the waiter"
        );
        await first.DisposeAsync();
        await using LockHandle second = await waiting.WaitAsync(TimeSpan.FromMinutes(1));

        await new FencedStore(store, second.FencingToken).PutAsync("by", "second");
        Assert.That(async () => await first.Fenced.PutAsync("by", "first"), Throws.TypeOf<FenceLostException>());
        Assert.That(() => replica.Status.WatchCount, Is.EqualTo(1).After(60_000, 5), "the waiter's are closed");
    }

    /// <summary>Its reads complete later and on another thread.</summary>
    internal class Remote : DispatchProxy
    {
        public ILoomStore Inner { get; set; } = null!;

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod!.Invoke(Inner, BindingFlags.DoNotWrapExceptions, null, args, null) switch
            {
                ValueTask<KeyValue?> read => LaterAsync(read).Preserve(),
                ValueTask<RangeResult> read => LaterAsync(read).Preserve(),
                var other => other,
            };

        private static async ValueTask<T> LaterAsync<T>(ValueTask<T> read)
        {
            await Task.Delay(1).ConfigureAwait(false);
            return await read.ConfigureAwait(false);
        }
    }
}
