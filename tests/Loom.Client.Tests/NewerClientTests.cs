using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Client.Protos;
using Loom.Client.Tests.Support;
using Loom.Client.Translation;
using Loom.Raft.Model;
using Loom.Store.Commands;
using Loom.TestNodes;

namespace Loom.Client.Tests;

/// <summary>
/// Goal: a server refuses what it does not understand, and applies none of it (P9). Method: requests are built by hand,
/// as a later version might send them. Operations are written as JSON.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class NewerClientTests : IDisposable
{
    private readonly string key = $"{Guid.NewGuid()}";
    private readonly TestServer server = SharedServers.Follower;
    private readonly GrpcChannel channel;
    private readonly Data.DataClient data;

    public NewerClientTests()
    {
        channel = GrpcChannel.ForAddress("http://" + server.Endpoint);
        data = new(channel);
    }

    public void Dispose() => channel.Dispose();

    [TestCase("PUT")]
    [TestCase("[4,[[[0,0,KEY,'',0,'']],[PUT],[]]]")]
    [TestCase("[4,[[],[PUT,[3,[0,KEY,'',0,0,0,0,0,0,0,0]]],[],0,false,[1,4,[]]]]")]
    public async Task The_known_forms_of_these_writes_are_applied(string operation)
    {
        await data.WriteAsync(Write(operation));

        Assert.That(await server.Store.GetAsync(Steps.Bytes(key)), Is.Not.Null);
    }

    [TestCase("flag of a put", "[1,[32,KEY,'v',0]]")]
    [TestCase("field of a put", "[1,[0,KEY,'v',0,'',1]]")]
    [TestCase("flag of a delete", "[2,[2,KEY,'']]")]
    [TestCase("operation", "[4,[[],[PUT,[9,null]],[]]]")]
    [TestCase("condition", "[4,[[[9,0,KEY,'',0,'']],[PUT],[PUT]]]")]
    [TestCase("operator", "[4,[[[0,9,KEY,'',0,'']],[PUT],[PUT]]]")]
    [TestCase("field of a condition", "[4,[[[0,0,KEY,'',0,'',1,1]],[PUT],[PUT]]]")]
    [TestCase("source of a condition", "[4,[[[0,0,KEY,'',0,'',9]],[PUT],[PUT]]]")]
    [TestCase("action on an index", "[4,[[],[[6,[19,KEY,'','','','',0]]],[]]]")]
    [TestCase("sort order", "[4,[[],[PUT,[3,[0,KEY,'',0,0,9,0,0,0,0,0]]],[]]]")]
    [TestCase("role in a backlog", "[4,[[],[PUT],[],9]]")]
    [TestCase("step of a turn", "[4,[[],[PUT],[],0,false,[1,9,[]]]]")]
    [TestCase("field of a transaction", "[4,[[],[PUT],[],0,false,null,1]]")]
    public Task A_write_is_refused_for_an_unknown(string what, string operation) =>
        AssertRefusedAsync(what, data.WriteAsync(Write(operation)).ResponseAsync);

    [Test]
    public async Task An_unknown_field_beside_the_operation_is_refused()
    {
        GrantWrite grant = new() { Lease = 77, Seconds = 60 };
        WriteRequest[] writes =
        [
            WithNewField(Write("PUT")),
            new() { Write = WithNewField(Write("PUT").Write) },
            new() { Write = new() { Grant = new(grant) { Traits = 64 } } },
            new() { Write = new() { Grant = WithNewField(grant) } },
            new() { Write = new() { Revoke = WithNewField(new RevokeWrite()) } },
            new() { Write = new() { Compact = WithNewField(new CompactWrite()) } },
        ];
        foreach (WriteRequest write in writes)
        {
            await AssertRefusedAsync($"{write}", data.WriteAsync(write).ResponseAsync);
        }

        await AssertRefusedAsync("read", data.ReadAsync(WithNewField(new ReadRequest())).ResponseAsync);
        await AssertRefusedAsync("freshness", data.ReadAsync(new() { Freshness = (Freshness)9 }).ResponseAsync);
        using AsyncServerStreamingCall<BatchResponse> batch = data.Batch(WithNewField(new BatchRequest()));
        await AssertRefusedAsync("batch", batch.ResponseStream.MoveNext());
        using AsyncServerStreamingCall<WatchNews> watch = data.Watch(
            WithNewField(ClientTranslation.Request(new WatchQuery(KeyRange.All)))
        );
        await AssertRefusedAsync("watch", watch.ResponseStream.MoveNext());
    }

    [Test]
    public async Task A_change_of_users_with_an_unknown_field_or_action_is_refused()
    {
        Users.UsersClient users = new(channel);
        UsersChange addRole = new() { Action = UsersChange.Types.Action.AddRole, Role = key };
        UsersChange[] changes =
        [
            WithNewField(addRole),
            new(addRole) { Permission = WithNewField(new RangePermission()) },
            new(addRole) { Action = (UsersChange.Types.Action)99 },
        ];
        foreach (UsersChange change in changes)
        {
            await AssertRefusedAsync($"{change}", users.ChangeAsync(change).ResponseAsync);
        }

        Assert.That((await server.Store.Auth.ListRolesAsync()).Names, Does.Not.Contain(key));
    }

    [Test]
    public async Task A_client_cannot_send_a_command_in_the_name_of_another_caller()
    {
        PutCommand forged = new(new PutOperation(Steps.Bytes(key), default)) { Caller = new Caller("root", 1) };
        StoreWrite write = new() { Operation = ByteString.CopyFrom(CommandWriter.Encode(forged)) };

        await AssertRefusedAsync("command", data.WriteAsync(new() { Write = write }).ResponseAsync);
    }

    [TestCase("PUT")]
    [TestCase("[4,[[],[PUT],[]]]")]
    [TestCase("[4,[[]]]")]
    public Task A_read_that_writes_or_is_malformed_is_invalid(string operation) =>
        AssertRefusedAsync(
            operation,
            data.ReadAsync(new() { Operation = Write(operation).Write.Operation }).ResponseAsync,
            LoomErrorCode.InvalidRequest
        );

    [Test]
    public async Task Hello_names_the_level_of_the_server() =>
        Assert.That((await data.HelloAsync(new())).FeatureLevel, Is.EqualTo(FeatureLevel.Newest));

    /// <summary>Returns a copy with the field number 100, which no message has.</summary>
    private static T WithNewField<T>(T message)
        where T : IMessage<T>
    {
        byte[] newField = [0xA0, 0x06, 1];
        T copy = message.Clone();
        copy.MergeFrom(newField);
        return copy;
    }

    /// <summary>Converts short arrays, short strings, small numbers, false and null to MessagePack.</summary>
    private static byte[] Pack(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.Array => [(byte)(0x90 + value.GetArrayLength()), .. value.EnumerateArray().SelectMany(Pack)],
            JsonValueKind.String => [0xC4, (byte)value.GetString()!.Length, .. Steps.Bytes(value.GetString()!)],
            JsonValueKind.Number => [value.GetByte()],
            JsonValueKind.False => [0xC2],
            _ => [0xC0],
        };

    private WriteRequest Write(string operation)
    {
        string json = operation
            .Replace("PUT", "[1,[0,KEY,'v',0]]", StringComparison.Ordinal)
            .Replace("KEY", $"'{key}'", StringComparison.Ordinal)
            .Replace('\'', '"');
        return new() { Write = new() { Operation = ByteString.CopyFrom(Pack(JsonElement.Parse(json))) } };
    }

    private async Task AssertRefusedAsync(
        string what,
        Task call,
        LoomErrorCode code = LoomErrorCode.FeatureNotSupported
    )
    {
        RpcException? refusal = await Assert.CatchAsync<RpcException>(() => call, what);
        Assert.That(refusal!.Status.Detail, Does.StartWith(LoomError.NameOf(code)), what);
        Assert.That(await server.Store.GetAsync(Steps.Bytes(key)), Is.Null, what);
    }
}
