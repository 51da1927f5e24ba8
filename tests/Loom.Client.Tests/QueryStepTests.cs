using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Client.Protos;
using Loom.Client.Tests.Support;
using Loom.Core.Commands;
using Loom.Core.Model;
using Loom.TestNodes;

namespace Loom.Client.Tests;

/// <summary>Goal: a server refuses the step of a query that no client of ours would send, and goes on (rule X9).</summary>
internal sealed class QueryStepTests
{
    [TestCase("no JSON")]
    [TestCase("null")]
    [TestCase("{}")]
    [TestCase("""{"Ranges":[{}],"Order":{"Keys":[]}}""")]
    [TestCase("""{"Ranges":[{"Start":"YQ==","End":"eno="}],"Order":{"Keys":[]}}""")]
    [TestCase("""{RANGES,"Order":{}}""")]
    [TestCase("""{RANGES,"Order":{"Keys":[null]}}""")]
    [TestCase("""{RANGES,"Order":{"Keys":[{}]}}""")]
    [TestCase("""{RANGES,"Order":{"Keys":[]},"After":{}}""")]
    [TestCase("""{RANGES,"Order":{"Keys":[]},"After":{"Values":[]}}""")]
    [TestCase("""{RANGES,"Order":{"Keys":[]},"Before":{}}""")]
    [TestCase("""{RANGES,"Order":{"Keys":[]},"Grouping":{}}""")]
    [TestCase("""{RANGES,"Order":{"Keys":[]},"From":{"Range":1}}""")]
    [TestCase("""{RANGES,"Order":{"Keys":[]},"Filter":{"Kind":"Not"}}""")]
    [TestCase("""{RANGES,"Order":{"Keys":[]},"Filter":{"Kind":"Unknown","Operands":[]}}""")]
    [TestCase("""{RANGES,"Order":{"Keys":[]},"Filter":{"Kind":"Constant","Operands":[],"Value":"?"}}""")]
    public async Task A_malformed_step_is_an_invalid_request_and_the_connection_goes_on(string json)
    {
        TestServer server = SharedServers.Follower;
        await using LoomClient client = server.Connect();
        string map = $"{Guid.NewGuid():N}";
        await client.Map<int, int>(map).PutAsync(1, 1);
        using GrpcChannel channel = GrpcChannel.ForAddress("http://" + server.Endpoint);
        Data.DataClient data = new(channel);

        RpcException refusal = (
            await Assert.ThrowsAsync<RpcException>(() => data.ReadAsync(StepOf(map, json)).ResponseAsync)
        )!;

        Assert.That(refusal.Status.Detail, Does.StartWith(LoomError.NameOf(LoomErrorCode.InvalidRequest)));
        await data.ReadAsync(StepOf(map, """{RANGES,"Order":{"Keys":[]}}"""));
        Assert.That(await client.Map<int, int>(map).SumAsync(), Is.EqualTo(1));
    }

    /// <summary>Encodes a valid step, and then overwrites its JSON. RANGES stands for all records of the map.</summary>
    private static ReadRequest StepOf(string map, string json)
    {
        KeyRange records = new MapKeys(map).Records;
        string start = Convert.ToBase64String(records.Start.Span);
        string end = Convert.ToBase64String(records.End.Span);
        ScanRequest roomy = new([], RowOrder.OfKeys) { Filter = Term.Of(Scalar.Of(new string('x', 500))) };
        byte[] operation = OperationWriter
            .Encode(new RangeOperation(new RangeQuery(records) { Scan = roomy }))
            .ToArray();
        byte[] old = roomy.Write();
        string wanted = json.Replace(
            "RANGES",
            $$"""
            "Ranges":[{"Start":"{{start}}","End":"{{end}}"}]
            """,
            StringComparison.Ordinal
        );
        Encoding.UTF8.GetBytes(wanted.PadRight(old.Length)).CopyTo(operation, operation.AsSpan().IndexOf(old));
        return new() { Operation = ByteString.CopyFrom(operation) };
    }
}
