using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.TestNodes;
using Loom.TestSupport;
using Wire = Loom.Etcd.Protos;

namespace Loom.AspNetCore.Tests.Etcd;

/// <summary>
/// Goal: a page that the server cannot hold comes shorter, and never passes for the end of its range. Method: the server
/// holds a response of 1 MiB, and the range has 2 MB.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ShortPageTests
{
    private const int Keys = 100;

    private static readonly KeyRange Range = KeyRange.Prefix("big/");
    private static readonly string[] Names = [.. Enumerable.Range(0, Keys).Select(i => $"big/{i:D3}")];

    private TestNode node = null!;

    [SetUp]
    public async Task StartAsync()
    {
        node = await TestNode.StartAsync(settings =>
            settings with
            {
                Limits = new ApiLimits { LargestResponseBytes = 2 << 20 },
            }
        );
        await FillAsync(20_000);
    }

    [TearDown]
    public async Task StopAsync() => await node.DisposeAsync();

    /// <summary>The server does not know the size of a value that has been replaced until it reads it.</summary>
    [Test]
    public async Task A_pager_gets_each_key_once_and_each_page_counts_the_rest(
        [Values(80, 10_000, long.MaxValue)] long limit,
        [Values] bool isOld
    )
    {
        Wire.RangeRequest request = Request(limit);
        request.Revision = node.Store.Status.Revision.Number;
        if (isOld)
        {
            await FillAsync(1);
        }

        List<string> read = [];
        while (read.Count < Keys)
        {
            Wire.RangeResponse page = await node.Kv.RangeAsync(request);
            Assert.That(page.Count, Is.EqualTo(Keys - read.Count));
            read.AddRange(page.Kvs.Select(pair => pair.Key.ToStringUtf8()));
            Assert.That(page.More, Is.EqualTo(read.Count < Keys));
            request.Key = ByteString.CopyFromUtf8(read[^1] + "\0");
        }

        Assert.That(read, Is.EqualTo(Names));
    }

    [Test]
    public async Task A_page_that_the_server_can_hold_is_whole() =>
        Assert.That((await node.Kv.RangeAsync(Request(50))).Kvs, Has.Count.EqualTo(50));

    [Test]
    public async Task What_cannot_be_continued_is_refused_as_too_large_and_not_as_a_bad_request()
    {
        Wire.RangeRequest byAge = new(Request(80))
        {
            SortTarget = Wire.RangeRequest.Types.SortTarget.Mod,
            SortOrder = Wire.RangeRequest.Types.SortOrder.Descend,
        };
        Wire.TxnRequest transaction = new() { Success = { new Wire.RequestOp { RequestRange = Request(80) } } };
        Func<Task>[] calls =
        [
            async () => await node.Kv.RangeAsync(Request(0)),
            async () => await node.Kv.RangeAsync(byAge),
            async () => await node.Kv.TxnAsync(transaction),
        ];
        foreach (Func<Task> call in calls)
        {
            RpcException refusal = (await Assert.ThrowsAsync<RpcException>(() => call()))!;
            Assert.That(refusal.StatusCode, Is.EqualTo(StatusCode.ResourceExhausted));
            Assert.That(refusal.Status.Detail, Does.Contain("Read in pages, with a limit"));
        }
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_client_of_Loom_gets_what_a_replica_gets(
        [Values(80, Keys, 10_000)] long limit,
        [Values(SortOrder.None, SortOrder.Descend)] SortOrder order
    )
    {
        await using LoomClient client = Client();
        RangeQuery query = new(Range) { Limit = limit, SortOrder = order };

        Assert.That(Describe(await client.RangeAsync(query)), Is.EqualTo(Describe(node.Store.Range(query))));
    }

    [Test]
    public async Task A_transaction_of_a_client_sees_its_whole_page()
    {
        await using LoomClient client = Client();
        RangeResult? seen = null;

        await client.CommitAsync(async t => seen = await t.RangeAsync(new(Range) { Limit = 80 }));

        Assert.That((seen!.KeyValues.Count, seen.HasMore), Is.EqualTo((80, true)));
    }

    private static string Describe(RangeResult result) =>
        $"{result.HasMore} {result.TotalCount} {string.Join(' ', result.KeyValues.Select(pair => pair.ModRevision))}";

    private static Wire.RangeRequest Request(long limit) =>
        new()
        {
            Key = ByteString.CopyFrom(Range.Start.Span),
            RangeEnd = ByteString.CopyFrom(Range.End.Span),
            Limit = limit,
        };

    private LoomClient Client() => new(new LoomClientOptions { Endpoints = [$"http://{node.Endpoint}"] });

    private async Task FillAsync(int valueBytes)
    {
        foreach (string name in Names)
        {
            await node.Store.PutAsync(name, new string('v', valueBytes));
        }
    }
}
