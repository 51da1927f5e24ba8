using System.Net;
using Google.Protobuf;
using Grpc.Core;
using Loom.Etcd.Protos;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Commands;
using Loom.TestNodes;

namespace Loom.AspNetCore.Tests.Etcd;

/// <summary>
/// Goal: metadata says how fresh a read must be. Method: once the node has lost its quorum, each read that would wait
/// fails, and each other one succeeds.
/// </summary>
[TestFixture]
internal sealed class ReadMetadataTests
{
    private const string Waits = "etcdserver: no leader";

    private TestNode node = null!;

    [SetUp]
    public async Task StartAsync()
    {
        node = await TestNode.StartAsync();
        await node.Kv.PutAsync(Put("1"));
    }

    [TearDown]
    public async Task StopAsync() => await node.DisposeAsync();

    [Test]
    public async Task A_read_of_bounded_age_is_local_while_the_member_can_vouch_for_it([Values] bool inTxn)
    {
        Assert.That(await ReadAsync(inTxn, Get(), "loom-max-age", "1h"), Is.EqualTo("1"));
        LoseQuorum();

        Assert.That(await ReadAsync(inTxn, Get(), "loom-max-age", "1h"), Is.EqualTo("1"));
        Assert.That(await ReadAsync(inTxn, Get(), "loom-max-age", "0"), Is.EqualTo(Waits));
        Assert.That(await ReadAsync(inTxn, Get()), Is.EqualTo(Waits));

        // The age also bounds a serializable read. A revision that this member lacks may exist elsewhere.
        Assert.That(await ReadAsync(inTxn, Get(isSerializable: true)), Is.EqualTo("1"));
        Assert.That(await ReadAsync(inTxn, Get(isSerializable: true), "loom-max-age", "0"), Is.EqualTo(Waits));
        Assert.That(await ReadAsync(inTxn, Get(revision: 99), "loom-max-age", "1h"), Is.EqualTo(Waits));
    }

    [Test]
    public async Task A_read_by_lease_waits_for_writes_to_other_keys_unless_the_caller_asks_for_less(
        [Values] bool inTxn
    )
    {
        Assert.That(await ReadAsync(inTxn, Get()), Is.EqualTo("1"));
        LoseQuorum();

        node.Node.Lease = LeaseBesideWriteOf("other");
        Assert.That(await ReadAsync(inTxn, Get(), "loom-read-scope", "keys"), Is.EqualTo("1"));
        Assert.That(await ReadAsync(inTxn, Get(), "loom-read-scope", "store"), Is.EqualTo(Waits));
        Assert.That(await ReadAsync(inTxn, Get()), Is.EqualTo(Waits));

        node.Node.Lease = LeaseBesideWriteOf("key");
        Assert.That(await ReadAsync(inTxn, Get(), "loom-read-scope", "keys"), Is.EqualTo(Waits));
    }

    // Its header is a promise about the whole store too (R3).
    [Test]
    public async Task The_leader_of_an_election_is_read_after_the_writes_to_other_keys()
    {
        Assert.That(await ReadAsync(inTxn: false, Get()), Is.EqualTo("1"));
        LoseQuorum();
        node.Node.Lease = LeaseBesideWriteOf("other");

        RpcException? refused = await Assert.ThrowsAsync<RpcException>(async () =>
            await new Election.ElectionClient(node.Channel).LeaderAsync(new() { Name = ByteString.CopyFromUtf8("e") })
        );
        Assert.That(refused!.Status.Detail, Is.EqualTo(Waits));
    }

    [TestCase("loom-max-age", "5", "'5'. Nothing was applied. Write one duration such as 500ms")]
    [TestCase("loom-max-age", "-1s", "'-1s'")]
    [TestCase("loom-max-age", "597h", "at most 596h")]
    [TestCase("loom-max-age", "99999999999999999999999999999999999999999999s", "99999...'")]
    [TestCase("loom-read-scope", "key", "'key'. Nothing was applied. Write keys or store.")]
    public async Task A_wrong_value_is_refused_and_its_transaction_writes_nothing(
        string name,
        string value,
        string text
    )
    {
        Assert.That(await ReadAsync(inTxn: false, Get(), name, value), Does.Contain(name).And.Contain(text));

        TxnRequest write = new() { Success = { new RequestOp { RequestPut = Put("2") } } };
        RpcException? refused = await Assert.ThrowsAsync<RpcException>(async () =>
            await node.Kv.TxnAsync(write, [new(name, value)])
        );
        Assert.That(refused!.StatusCode, Is.EqualTo(StatusCode.InvalidArgument));
        Assert.That(await ReadAsync(inTxn: false, Get()), Is.EqualTo("1"));

        // A client may send a right value with all its calls.
        await node.Kv.TxnAsync(write, [new("loom-max-age", "1h")]);
        Assert.That(await ReadAsync(inTxn: false, Get()), Is.EqualTo("2"));
    }

    [Test]
    public async Task The_gateway_passes_the_metadata_on()
    {
        Assert.That(await PostAsync("1h"), Is.EqualTo(HttpStatusCode.OK));
        LoseQuorum();

        Assert.That(await PostAsync("1h"), Is.EqualTo(HttpStatusCode.OK));
        Assert.That(await PostAsync("0"), Is.EqualTo(HttpStatusCode.ServiceUnavailable));
        Assert.That(await PostAsync("1h", "2h"), Is.EqualTo(HttpStatusCode.BadRequest));
    }

    private static PutRequest Put(string value) =>
        new() { Key = ByteString.CopyFromUtf8("key"), Value = ByteString.CopyFromUtf8(value) };

    private static RangeRequest Get(bool isSerializable = false, long revision = 0) =>
        new()
        {
            Key = ByteString.CopyFromUtf8("key"),
            Serializable = isSerializable,
            Revision = revision,
        };

    private static ReadLease LeaseBesideWriteOf(string key)
    {
        byte[] put = CommandWriter.Encode(
            new PutCommand(new PutOperation(ByteString.CopyFromUtf8(key).Memory, default))
        );
        return new ReadLease(2, long.MaxValue, 11, 10, new PendingEntry(11, isCommand: true, put, null));
    }

    private void LoseQuorum() => node.Node.Fault = _ => new RaftException(RaftErrorCode.NoQuorum, "no quorum");

    /// <summary>The value, or the text of the error.</summary>
    private async Task<string> ReadAsync(bool inTxn, RangeRequest request, string? name = null, string value = "")
    {
        Metadata metadata = name is null ? [] : [new(name, value)];
        TxnRequest transaction = new() { Success = { new RequestOp { RequestRange = request } } };
        try
        {
            RangeResponse response = inTxn
                ? (await node.Kv.TxnAsync(transaction, metadata)).Responses[0].ResponseRange
                : await node.Kv.RangeAsync(request, metadata);
            return response.Kvs[0].Value.ToStringUtf8();
        }
        catch (RpcException refused)
        {
            return refused.Status.Detail;
        }
    }

    private async Task<HttpStatusCode> PostAsync(params string[] ages)
    {
        using HttpClient http = new() { DefaultRequestHeaders = { { "Grpc-Metadata-Loom-Max-Age", ages } } };
        using StringContent body = new("""{"key":"a2V5"}""");
        using HttpResponseMessage response = await http.PostAsync(new Uri($"http://{node.Endpoint}/v3/kv/range"), body);
        return response.StatusCode;
    }
}
