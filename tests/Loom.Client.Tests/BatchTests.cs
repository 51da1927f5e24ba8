using System.Diagnostics;
using Grpc.Core;
using Loom.Client.Connections;
using Loom.Client.Protos;
using Loom.Client.Translation;
using Loom.TestNodes;
using Loom.TestSupport;
using static Loom.Client.Tests.Support.Steps;

namespace Loom.Client.Tests;

/// <summary>Goal: calls that start together share a request, and each behaves as if it had its own (P8).</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class BatchTests
{
    private readonly string name = Guid.NewGuid().ToString("N");
    private readonly TestServer server = SharedServers.Follower;
    private LoomClient client = null!;
    private Revision written;
    private int requestsBefore;

    private int Requests => server.Calls - requestsBefore;

    /// <summary>
    /// The first batch of a process waits for the JIT compiler. If that delays a ping too, the client retries its calls,
    /// and a test would count the retries as requests.
    /// </summary>
    [OneTimeSetUp]
    public static async Task WarmUpAsync()
    {
        await using LoomClient first = SharedServers.Follower.Connect();
        await first.PutAsync("warm-up", "1");
        await Together(first, () => Task.WhenAll(first.GetAsync("warm-up").AsTask(), first.DeleteAsync("warm-up")));
    }

    [SetUp]
    public async Task ConnectAsync()
    {
        client = server.Connect();
        written = await client.PutAsync(name, "first");
        requestsBefore = server.Calls;
    }

    [TearDown]
    public async Task CloseAsync()
    {
        server.BeforeLoss = null;
        await client.DisposeAsync();
    }

    [Test]
    public async Task A_hundred_calls_take_two_requests_and_each_has_its_own_result()
    {
        string? position = client.Calls.Shared.Servers.History.Position;

        Revision[] revisions = await Task.WhenAll(Start(100, i => client.PutAsync(Key(i), Bytes($"{i}"))));

        Assert.That(Requests, Is.EqualTo(2));
        Assert.That(client.Calls.Shared.Seen.Number, Is.EqualTo(revisions.Max().Number));
        Assert.That(client.Calls.Shared.Servers.History.Position, Is.Not.EqualTo(position));

        KeyValue?[] pairs = await Task.WhenAll(Start(100, i => client.GetAsync(Key(i)).AsTask()));

        Assert.That(Requests, Is.EqualTo(4));
        Assert.That(
            pairs.Select(pair => (Text(pair!.Value), pair.ModRevision)),
            Is.EqualTo(revisions.Select((revision, i) => ($"{i}", revision)))
        );
    }

    [Test]
    public async Task A_lone_caller_waits_for_no_batch()
    {
        client.Calls.Shared.Runner.Batcher.Schedule = _ => throw new InvalidOperationException("A batch was begun.");

        await client.PutAsync(name, "second");

        Assert.That(await client.GetAsync<string>(name), Is.EqualTo("second"));
    }

    [Test]
    public async Task Each_call_has_its_own_revision_and_its_own_error()
    {
        await server.Store.PutAsync(name, "second");

        (Task<KeyValue?> now, Task<RangeResult> old, Task future, Task leased, Task put) = Together(client, () =>
            (
                client.GetAsync(name).AsTask(),
                ReadAtAsync(written),
                ReadAtAsync(new Revision(long.MaxValue)),
                client.PutAsync(Key(1), Bytes("1"), new LeaseId(4711)),
                client.PutAsync(Key(2), Bytes("2"))
            )
        );

        Assert.That(Text((await now)!.Value), Is.EqualTo("second"));
        Assert.That(Text((await old).KeyValues[0].Value), Is.EqualTo("first"));
        await RefusedAsync(LoomErrorCode.FutureRevision, () => future);
        await RefusedAsync(LoomErrorCode.LeaseNotFound, () => leased);
        await put;
        Assert.That(Requests, Is.EqualTo(1));

        // The same call gets the same words when it is alone.
        await Assert.ThatAsync(
            () => ReadAtAsync(new Revision(long.MaxValue)),
            Throws.Exception.Message.EqualTo(future.Exception!.InnerException!.Message)
        );
    }

    [Test]
    public async Task A_call_that_waits_or_is_cancelled_does_not_affect_the_others()
    {
        using CancellationTokenSource cancel = new();
        ReadConsistency later = ReadConsistency.AtLeast((await server.Store.ReadBarrierAsync()).Next);
        (Task cancelled, Task<KeyValue?> waiting, Task<KeyValue?> quick) = Together(client, () =>
            (
                client.GetAsync(name, later, cancel.Token).AsTask(),
                client.GetAsync(name, later).AsTask(),
                client.GetAsync(name, ReadConsistency.Local).AsTask()
            )
        );

        Assert.That(Text((await quick)!.Value), Is.EqualTo("first"));
        await cancel.CancelAsync();
        await Assert.ThatAsync(() => cancelled, Throws.InstanceOf<OperationCanceledException>());
        await server.Store.PutAsync(name, "second");

        Assert.That(Text((await waiting)!.Value), Is.EqualTo("second"));
        Assert.That(Requests, Is.EqualTo(1));
    }

    [Test]
    public async Task Writes_whose_batch_has_lost_its_response_are_repeated_and_apply_once()
    {
        server.BeforeLoss = () =>
        {
            server.BeforeLoss = null;
            return Task.CompletedTask;
        };

        PutResult[] puts = await Task.WhenAll(Start(5, i => client.PutAsync(new PutOperation(Key(i), Bytes("1")))));

        Assert.That(Requests, Is.EqualTo(1 + 5));
        Assert.That(puts.Select(put => put.WasConfirmedByRetry), Is.All.True);
        RangeResult stored = await client.RangeAsync(KeyRange.Prefix(name + "/"));
        Assert.That(
            stored.KeyValues.Select(pair => (pair.Version, pair.ModRevision)),
            Is.EqualTo(puts.Select(put => (1L, put.Revision)))
        );
    }

    [Test]
    public async Task A_write_of_a_lost_batch_is_unknown_if_its_repeat_is_refused()
    {
        await using TestServer own = await new TestServer().StartAsync();
        await using LoomClient writer = own.Connect();
        await writer.PutAsync(name, "first");
        own.BeforeLoss = async () =>
        {
            own.BeforeLoss = null;
            await own.Store.Maintenance.RaiseAlarmAsync(AlarmKind.NoSpace, own.Id);
        };

        Task[] puts = Together<Task[]>(writer, () => [writer.PutAsync("a", "1"), writer.PutAsync("b", "1")]);

        foreach (Task put in puts)
        {
            await Assert.ThatAsync(
                () => put,
                Fails<OutcomeUnknownException>(LoomErrorCode.DeadlineExceeded, WriteOutcome.Unknown)
            );
        }
    }

    [Test]
    public async Task No_call_of_a_batch_is_served_if_the_cluster_has_lost_what_the_client_has_seen()
    {
        ClientHistory history = client.Calls.Shared.Servers.History;
        history.Reach(history.Position![..history.Position!.LastIndexOf('.')] + ".ffffffffff");

        Task<Revision>[] puts = Start(3, i => client.PutAsync(Key(i), Bytes("1")));

        foreach (Task put in puts)
        {
            // The client ends at the first refusal, and may then not wait for the other two.
            await Assert.ThatAsync(
                () => put,
                Throws
                    .InstanceOf<LoomException>()
                    .With.Property(nameof(LoomException.Code))
                    .EqualTo(LoomErrorCode.NewEpoch)
            );
        }

        Assert.That((await server.Store.RangeAsync(KeyRange.Prefix(name + "/"))).KeyValues, Is.Empty);
    }

    [Test]
    public async Task A_large_value_is_read_by_a_request_of_its_own()
    {
        await server.Store.PutAsync(Key(0), new byte[300_000]);

        KeyValue?[] pairs = await Task.WhenAll(Start(3, i => client.GetAsync(Key(i)).AsTask()));

        Assert.That(pairs.Select(pair => pair?.Value.Length), Is.EqualTo((int?[])[300_000, null, null]));
        Assert.That(Requests, Is.EqualTo(2));
    }

    [TestCase(20, 10, 1)]
    [TestCase(100, 10, 3)]
    [TestCase(20, 100_000, 1 + 3)]
    public async Task Queries_share_a_request_unless_their_limit_or_their_records_are_large(
        int limit,
        int recordBytes,
        int requests
    )
    {
        LoomMap<int, Note> notes = new(client, name);
        notes.AddIndex("rank", note => note.Rank);
        await notes.LoadAsync(Enumerable.Range(0, 3).Select(i => new Note(-i, new string('x', recordBytes))), note =>
            -note.Rank
        );

        // The first cursor of a map takes one more request, for its key.
        await notes.ToPageAsync(1);
        requestsBefore = server.Calls;

        LoomQuery<Note> byRank = notes.OrderBy(note => note.Rank).Select(note => note);
        Page<Note>[] pages = await Task.WhenAll(Start(3, _ => byRank.ToPageAsync(limit)));

        Assert.That(pages.Select(page => page.Items.Select(note => -note.Rank)), Is.All.EqualTo((int[])[2, 1, 0]));
        Assert.That(Requests, Is.EqualTo(requests));
    }

    [TestCase(64, 1)]
    [TestCase(65, 3)]
    public async Task Reads_of_a_few_keys_share_a_request(int keys, int requests)
    {
        Transaction reads = new([], [.. Enumerable.Repeat(new RangeOperation(KeyRange.Single(name)), keys)], []);

        TransactionResult[] results = await Task.WhenAll(Start(3, _ => client.TransactAsync(reads)));

        Assert.That(results.Select(result => result.Results.Count), Is.All.EqualTo(keys));
        Assert.That(Requests, Is.EqualTo(requests));
    }

    [Test]
    public async Task A_call_whose_trace_is_recorded_has_a_request_of_its_own()
    {
        using Activity trace = new("checkout") { ActivityTraceFlags = ActivityTraceFlags.Recorded };
        trace.Start();

        await Task.WhenAll(Start(3, i => client.GetAsync(Key(i)).AsTask()));

        Assert.That(Requests, Is.EqualTo(3));
    }

    [Test]
    public async Task A_server_refuses_a_batch_with_too_many_calls_or_bytes_or_a_write_without_a_session()
    {
        BatchItem read = new() { Read = new() };
        BatchItem large = new()
        {
            Read = OperationRequests.Read(new RangeOperation(KeyRange.Single(new byte[40_000]))),
        };
        BatchItem plain = new()
        {
            Write = new() { Write = OperationRequests.Write(new PutOperation(Key(0), default)) },
        };

        foreach (
            BatchItem[] calls in (BatchItem[][])
                [
                    [.. Enumerable.Repeat(read, 65)],
                    [read, plain],
                    [large, large],
                ]
        )
        {
            await Assert.ThatAsync(
                () => SendAsync(client.Calls.Shared.Servers.Server!.Data, calls),
                Throws.InstanceOf<RpcException>().With.Property("StatusCode").EqualTo(StatusCode.InvalidArgument)
            );
        }

        Assert.That(await client.GetAsync(Key(0)), Is.Null);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_batch_holds_no_more_results_than_the_memory_for_responses_allows()
    {
        await using TestNode node = await TestNode.StartAsync(settings =>
            settings with
            {
                Limits = settings.Limits with { ResponseMemoryBytes = 1 << 20 },
            }
        );
        await node.Store.PutAsync(Key(0), new byte[30_000]);
        BatchItem read = new() { Read = OperationRequests.Read(new RangeOperation(KeyRange.Single(Key(0)))) };

        List<BatchResult> results = await SendAsync(new(node.Channel), [.. Enumerable.Repeat(read, 64)]);

        // One connection may hold half of the memory, and each response is counted twice. The first 64 KiB are free.
        Assert.That(results.Count(result => result.Read is not null), Is.EqualTo(((64 + 256) << 10) / 30_100));
        Assert.That(results, Has.Count.EqualTo(64).And.All.Property(nameof(BatchResult.Failure)).Null);
    }

    private static async Task<List<BatchResult>> SendAsync(Data.DataClient data, BatchItem[] calls)
    {
        using AsyncServerStreamingCall<BatchResponse> batch = data.Batch(new BatchRequest { Calls = { calls } });
        return await batch.ResponseStream.ReadAllAsync().SelectMany(response => response.Results).ToListAsync();
    }

    private byte[] Key(int number) => Bytes($"{name}/{number}");

    private T[] Start<T>(int count, Func<int, T> call) =>
        Together(client, () => Enumerable.Range(0, count).Select(call).ToArray());

    private Task<RangeResult> ReadAtAsync(Revision revision) =>
        client
            .RangeAsync(new RangeQuery(KeyRange.Single(name)) { Revision = revision }, ReadConsistency.Local)
            .AsTask();

    internal sealed record Note(int Rank, string Text);
}
