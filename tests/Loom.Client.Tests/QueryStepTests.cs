using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Client.Protos;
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

    [Test]
    public async Task A_step_with_too_many_terms_is_refused_and_the_member_goes_on()
    {
        TestServer server = SharedServers.Follower;
        await using LoomClient client = server.Connect();
        string map = $"{Guid.NewGuid():N}";
        await client.Map<int, int>(map).PutAsync(1, 1);
        using GrpcChannel channel = GrpcChannel.ForAddress("http://" + server.Endpoint);
        Data.DataClient data = new(channel);

        RpcException refusal = (
            await Assert.ThrowsAsync<RpcException>(() => data.ReadAsync(StepWith(20_000)).ResponseAsync)
        )!;

        Assert.That(
            refusal.Status.Detail,
            Does.StartWith(LoomError.NameOf(LoomErrorCode.InvalidRequest)).And.Contain("15,000 terms")
        );
        await data.ReadAsync(StepWith(10_000));
        Assert.That(await client.Map<int, int>(map).SumAsync(), Is.EqualTo(1));

        ReadRequest StepWith(int terms)
        {
            string operands = string.Join(',', Enumerable.Repeat("""{"Kind":"And","Operands":[]}""", terms));
            return StepOf(
                map,
                $$$"""{RANGES,"Order":{"Keys":[]},"Filter":{"Kind":"And","Operands":[{{{operands}}}]}}"""
            );
        }
    }

    [Test]
    public async Task The_longest_lists_of_a_query_run_in_the_store()
    {
        await using LoomClient client = SharedServers.Follower.Connect();
        LoomMap<int, string> map = client.Map<int, string>($"{Guid.NewGuid():N}");
        await map.PutAsync(1, "word0999 9999");
        await map.PutAsync(2, "word0999 unlisted");
        await map.PutAsync(3, "other");
        List<string> texts = ["other", .. Enumerable.Range(1, 9_999).Select(number => $"word0999 {number}")];
        List<string> words = [.. Enumerable.Range(0, 1_000).Select(number => $"word{number:d4}")];

        LoomQuery<string> query = map.Where(text =>
            texts.Contains(text) && words.Any(word => text.StartsWith(word, StringComparison.Ordinal))
        );

        Assert.That(await query.ToListAsync(), Is.EqualTo(["word0999 9999"]));
        Assert.That((await query.ExplainAsync()).RunsInStore);
    }

    /// <summary>Encodes a valid step, and then overwrites its JSON. RANGES stands for all records of the map.</summary>
    private static ReadRequest StepOf(string map, string json)
    {
        KeyRange records = new MapKeys(map).Records;
        string start = Convert.ToBase64String(records.Start.Span);
        string end = Convert.ToBase64String(records.End.Span);
        ScanRequest roomy = new([], RowOrder.OfKeys)
        {
            Filter = Term.Of(Scalar.Of(new string('x', 500 + json.Length))),
        };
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
