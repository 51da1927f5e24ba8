using System.Buffers.Binary;
using System.IO.Pipelines;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Loom.AspNetCore.Etcd;
using Loom.Client.Protos.Etcd;
using Microsoft.AspNetCore.Http;

namespace Loom.AspNetCore.Tests.Etcd;

/// <summary>Goal: a call leaves nothing behind, however it ends.</summary>
[TestFixture]
internal sealed class CallBodiesTests
{
    private const string Path = "/etcdserverpb.KV/Put";

    private readonly MemoryBudget budget = new(64 << 20);

    // gRPC refuses such a request and never completes the reader. A client without a password could otherwise take all
    // of the room for good.
    [Test]
    public async Task A_request_that_ends_in_its_middle_gives_its_room_back()
    {
        HttpContext call = Call(sent: 300_000, announced: 1_000_000);
        await Assert.ThrowsAsync<RpcException>(() =>
            Bodies()
                .RunAsync(call, async context =>
                {
                    PipeReader requests = context.Request.BodyReader;
                    ReadResult read;
                    do
                    {
                        read = await requests.ReadAsync();
                        requests.AdvanceTo(read.Buffer.Start, read.Buffer.End);
                    } while (!read.IsCompleted);

                    Assert.That(budget.Taken, Is.Positive);
                    throw new RpcException(new Status(StatusCode.Internal, "Incomplete message."));
                })
        );
        Assert.That(budget.Taken, Is.Zero);
    }

    [Test]
    public async Task A_request_is_measured_under_each_spelling_that_routing_accepts(
        [Values(Path, "/etcdserverpb.kv/put", Path + "/")] string path
    )
    {
        HttpContext call = Call(sent: 0, announced: 0);
        call.Request.Path = path;
        PipeReader? reader = null;
        await Bodies()
            .RunAsync(call, context =>
            {
                reader = context.Request.BodyReader;
                return Task.CompletedTask;
            });
        Assert.That(reader, Is.TypeOf<MeasuredRequests>());
    }

    private CallBodies Bodies()
    {
        Method<PutRequest, PutResponse> put = new(
            MethodType.Unary,
            "etcdserverpb.KV",
            "Put",
            Marshallers.Create<PutRequest>(_ => [], _ => new()),
            Marshallers.Create<PutResponse>(_ => [], _ => new())
        );
        CallBodies bodies = new(new RequestBudget(1_000_000, 1000, budget), new EtcdLimits());
        bodies.Bind(
            [new Endpoint(null, new EndpointMetadataCollection(new GrpcMethodMetadata(typeof(KvService), put)), Path)],
            [KV.Descriptor]
        );
        return bodies;
    }

    private static DefaultHttpContext Call(int sent, int announced)
    {
        byte[] frame = new byte[5 + sent];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), announced);
        DefaultHttpContext call = new();
        call.Request.Path = Path;
        call.Request.Body = new MemoryStream(frame);
        return call;
    }
}
