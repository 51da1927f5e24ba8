using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Etcd.Protos;
using Loom.TestNodes;
using Loom.TestSupport;
using Watch = Loom.Etcd.Protos.Watch;

namespace Loom.AspNetCore.Tests.Etcd;

/// <summary>
/// Who moves here from etcd may have raised --max-request-bytes to 10 MiB, the most that etcd recommends.
/// </summary>
[TestFixture]
internal sealed class LargeRequestTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task Ten_MiB_pass_through_grpc_the_gateway_and_watches()
    {
        ApiLimits limits = new() { MaxRequestBytes = 10 << 20 };
        await using TestNode node = await TestNode.StartAsync(
            settings => settings with { Limits = limits },
            new LoomOptions { MaxRequestBytes = limits.MaxEncodedBytes }
        );
        ByteString key = ByteString.CopyFromUtf8("large");
        byte[] value = new byte[(10 << 20) - 100];
        new Random(1).NextBytes(value);
        PutResponse put = await node.Kv.PutAsync(new PutRequest { Key = key, Value = ByteString.CopyFrom(value) });
        Assert.That(
            (await node.Kv.RangeAsync(new RangeRequest { Key = key })).Kvs[0].Value.Span.SequenceEqual(value),
            Is.True
        );

        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = new Watch.WatchClient(node.Channel).Watch();
        await watch.RequestStream.WriteAsync(
            new WatchRequest
            {
                CreateRequest = new WatchCreateRequest { Key = key, StartRevision = put.Header.Revision },
            }
        );
        while (
            await watch.ResponseStream.MoveNext(CancellationToken.None)
            && watch.ResponseStream.Current.Events.Count == 0
        ) { }

        Assert.That(watch.ResponseStream.Current.Events[0].Kv.Value.Span.SequenceEqual(value), Is.True);

        using HttpClient http = new() { BaseAddress = new Uri("http://" + node.Endpoint) };
        value[0]++;
        string body = $$"""{"key":"{{key.ToBase64()}}","value":"{{Convert.ToBase64String(value)}}"}""";
        using HttpResponseMessage response = await http.PostAsync(
            new Uri("/v3/kv/put", UriKind.Relative),
            new StringContent(body, Encoding.UTF8)
        );
        Assert.That(response.IsSuccessStatusCode, Is.True, await response.Content.ReadAsStringAsync());
        Assert.That(
            (await node.Kv.RangeAsync(new RangeRequest { Key = key })).Kvs[0].Value.Span.SequenceEqual(value),
            Is.True
        );
        Assert.That(
            async () =>
                await node.Kv.PutAsync(new PutRequest { Key = key, Value = ByteString.CopyFrom(new byte[10 << 20]) }),
            Throws.TypeOf<RpcException>().With.Message.Contains("etcdserver: request is too large")
        );
    }
}
