using System.IO.Pipelines;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Etcd.Protos;
using Loom.Etcd.Services;
using Microsoft.AspNetCore.Http;

namespace Loom.AspNetCore.Tests.Etcd;

/// <summary>Goal: no request reaches its method unmeasured.</summary>
[TestFixture]
internal sealed class CallBodiesTests
{
    private const string Path = "/etcdserverpb.KV/Put";

    [Test]
    public async Task A_request_is_measured_under_each_spelling_that_routing_accepts(
        [Values(Path, "/etcdserverpb.kv/put", Path + "/")] string path
    )
    {
        DefaultHttpContext call = new();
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

    private static CallBodies Bodies()
    {
        Method<PutRequest, PutResponse> put = new(
            MethodType.Unary,
            "etcdserverpb.KV",
            "Put",
            Marshallers.Create<PutRequest>(_ => [], _ => new()),
            Marshallers.Create<PutResponse>(_ => [], _ => new())
        );
        CallBodies bodies = new(new RequestBudget(1_000_000, 1000, new MemoryBudget(64 << 20)), new ApiLimits());
        bodies.Bind(
            [new Endpoint(null, new EndpointMetadataCollection(new GrpcMethodMetadata(typeof(KvService), put)), Path)],
            [KV.Descriptor]
        );
        return bodies;
    }
}
