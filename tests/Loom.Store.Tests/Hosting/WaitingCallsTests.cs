using Loom.Store.Access;
using Loom.Store.Hosting;
using Loom.Store.Replica;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Hosting;

/// <summary>What a call does while a host opens the store (rule N8). The test plays the host, and ends the opening.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class WaitingCallsTests : IAsyncDisposable
{
    private static readonly byte[] Key = "k"u8.ToArray();

    private static readonly Dictionary<string, Func<ILoomReplica, CancellationToken, Task>> Calls = new()
    {
        ["put"] = (store, ct) => store.PutAsync(Key, Key, default, ct),
        ["get"] = (store, ct) => store.GetAsync(Key, ReadConsistency.Local, ct).AsTask(),
        ["range"] = (store, ct) => store.RangeAsync(new(KeyRange.Single(Key)), ReadConsistency.Local, ct).AsTask(),
        ["read-only transaction"] = (store, ct) => store.TransactAsync(new([], [], []), null, ct),
        ["barrier"] = (store, ct) => store.ReadBarrierAsync(ct).AsTask(),
        ["info"] = (store, ct) => store.GetInfoAsync(ct).AsTask(),
        ["time"] = (store, ct) => store.TimeOfAsync(new Revision(1), ct).AsTask(),
        ["view"] = (store, ct) => store.As(LoomIdentity.Anonymous).PutAsync(Key, Key, default, ct),
        ["grant"] = (store, ct) => store.Leases.GrantAsync(TimeSpan.FromHours(1), default, ct),
        ["keep-alive"] = (store, ct) => store.Leases.KeepAliveAsync(new LeaseId(7), ct),
        ["users"] = (store, ct) => store.Auth.GetStatusAsync(ct),
        ["hash"] = (store, ct) => store.Maintenance.ComputeHashAsync(default, ct),
        ["events"] = (store, ct) => store.Diagnostics.GetEventsAsync(default, ct),
        ["commit"] = (store, ct) => store.CommitAsync(t => t.Put("k", "v"), ct),
        ["map put"] = (store, ct) => store.Map<int, int>("m").PutAsync(1, 1, ct),
        ["map put with a TTL"] = (store, ct) => store.Map<int, int>("m").PutAsync(1, 1, TimeSpan.FromHours(1), ct),
        ["map update"] = (store, ct) => store.Map<int, int>("m").UpdateAsync(1, old => old + 1, ct),
        ["map delete"] = (store, ct) => store.Map<int, int>("m").DeleteAsync(1, ct),
        ["map query"] = async (store, ct) => await store.Map<int, Note>("n").Where(n => n.Size > 1).ToListAsync(ct),
        ["enqueue"] = (store, ct) => store.Jobs("q").EnqueueAsync(new Note(1), cancellationToken: ct),
    };

    private readonly StoreStart start = new(() => null);

    private static IEnumerable<string> Names => Calls.Keys;

    public ValueTask DisposeAsync() => start.DisposeAsync();

    /// <summary>A call that blocked its thread would never return its task, because the opening ends only after that.</summary>
    [TestCaseSource(nameof(Names))]
    [Category(Tier.Slow)]
    public async Task A_call_of_a_service_outlasts_the_timeout_and_blocks_no_thread(string name)
    {
        Begin(TimeSpan.FromMilliseconds(1));
        Task call = await AsServiceAsync(() => Calls[name](start.Store, default));
        Task request = await AsRequestAsync(() => Calls[name](start.Store, default));
        await Assert.ThatAsync(
            () => request.WaitAsync(Wait.Timeout),
            ErrorCode.IsThrown(LoomErrorCode.NotInitialized).And.Message.Contains("It opens its files")
        );
        Assert.That(call.IsCompleted, Is.False);

        Open();
        await call.WaitAsync(Wait.Timeout);
    }

    [TestCaseSource(nameof(Names))]
    public async Task A_token_ends_the_wait(string name)
    {
        Begin(Wait.Timeout);
        using CancellationTokenSource cancel = new();
        Task call = await AsServiceAsync(() => Calls[name](start.Store, cancel.Token));
        await cancel.CancelAsync();
        await Assert.ThatAsync(() => call.WaitAsync(Wait.Timeout), Throws.InstanceOf<OperationCanceledException>());
    }

    [Test]
    public async Task A_watch_from_before_the_opening_has_the_first_write()
    {
        Begin(Wait.Timeout);
        IAsyncEnumerable<WatchBatch> watch = start.Store.WatchAsync(KeyRange.Single(Key));
        LoomStore open = ImmediateNode.OpenStore();
        await open.PutAsync(Key, "stored"u8.ToArray());
        Assert.That(start.Replica.TryComplete(open.Replica), Is.True);
        Revision first = await start.Store.PutAsync(Key, Key);
        await start.Store.PutAsync(Key, Key);

        await using IAsyncEnumerator<WatchBatch> batches = watch.GetAsyncEnumerator();
        Assert.That(await batches.MoveNextAsync().AsTask().WaitAsync(Wait.Timeout), Is.True);
        Assert.That(batches.Current.Events[0].KeyValue.ModRevision, Is.EqualTo(first));
    }

    [Test]
    public async Task A_synchronous_call_blocks_a_service_and_fails_a_request_at_once()
    {
        Begin(TimeSpan.FromHours(1));
        Task ofService = Get(isService: true);
        await Assert.ThatAsync(() => Get(isService: false), ErrorCode.IsThrown(LoomErrorCode.NotInitialized));

        Open();
        await ofService;

        Task Get(bool isService) => RunAsync(isService, () => start.Store.Get(Key));
    }

    [Test]
    public async Task Only_so_many_requests_wait()
    {
        Begin(Wait.Timeout);
        Task[] calls = await AsRequestAsync(() =>
            Enumerable.Range(0, AwaitedReplica.MaxWaitingCalls + 1).Select(_ => WaitAsync()).ToArray()
        );
        await Assert.ThatAsync(() => calls[^1], ErrorCode.IsThrown(LoomErrorCode.NotInitialized));
        Task ofService = await AsServiceAsync(WaitAsync);

        Open();
        await Task.WhenAll([.. calls[..^1], ofService]);

        Task WaitAsync() => start.Replica.WaitAsync(default).AsTask();
    }

    [Test]
    public async Task A_stop_cancels_a_service_and_refuses_a_request_and_the_late_replica()
    {
        Begin(Wait.Timeout);
        Task call = await AsServiceAsync(() => start.Store.PutAsync(Key, Key));
        Task request = await AsRequestAsync(() => start.Store.PutAsync(Key, Key));
        start.Replica.Fail(new OperationCanceledException());

        await Assert.ThatAsync(() => call, Throws.InstanceOf<OperationCanceledException>());
        await Assert.ThatAsync(() => request, ErrorCode.IsThrown(LoomErrorCode.Stopped));
        await using LoomStore late = ImmediateNode.OpenStore();
        Assert.That(start.Replica.TryComplete(late.Replica), Is.False);
    }

    private static Task<T> AsServiceAsync<T>(Func<T> call) => RunAsync(isService: true, call);

    private static Task<T> AsRequestAsync<T>(Func<T> call) => RunAsync(isService: false, call);

    private static Task<T> RunAsync<T>(bool isService, Func<T> call)
    {
        using AsyncFlowControl apart = ExecutionContext.SuppressFlow();
        return Task
            .Factory.StartNew(Run, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
            .WaitAsync(Wait.Timeout);

        T Run()
        {
            if (isService)
            {
                HostWork.Enter();
            }

            return call();
        }
    }

    private void Begin(TimeSpan requestTimeout) => start.Replica.Begin(new OpenProgress(), requestTimeout);

    private void Open() => Assert.That(start.Replica.TryComplete(ImmediateNode.OpenStore().Replica), Is.True);

    private sealed record Note(int Size);
}
