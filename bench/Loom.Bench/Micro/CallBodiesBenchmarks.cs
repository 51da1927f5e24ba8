using System.IO.Pipelines;
using BenchmarkDotNet.Attributes;
using Google.Protobuf;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Etcd.Protos;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Loom.Bench.Micro;

/// <summary>
/// What measuring the request and pacing the response add to a put of 256 bytes, beside the tens of microseconds that the
/// whole call takes.
/// </summary>
public class CallBodiesBenchmarks
{
    private static readonly byte[] Answer = new byte[40];

    private readonly Body response = new();
    private readonly CallBodies bodies = new(RequestBudget.For(new ApiLimits()), new ApiLimits());
    private byte[] request = null!;

    [GlobalSetup]
    public void Bind()
    {
        byte[] message = new PutRequest
        {
            Key = ByteString.CopyFromUtf8("key-000001"),
            Value = ByteString.CopyFrom(new byte[256]),
        }.ToByteArray();
        request = [0, 0, 0, (byte)(message.Length >> 8), (byte)message.Length, .. message];
        Marshaller<T> Of<T>() => Marshallers.Create<T>(_ => [], _ => default!);
        Method<PutRequest, PutResponse> method = new(
            MethodType.Unary,
            "etcdserverpb.KV",
            "Put",
            Of<PutRequest>(),
            Of<PutResponse>()
        );
        bodies.Bind(
            [
                new Endpoint(
                    null,
                    new EndpointMetadataCollection(new GrpcMethodMetadata(typeof(KV.KVBase), method)),
                    "put"
                ),
            ],
            [KV.Descriptor]
        );
    }

    [Benchmark(Baseline = true)]
    public Task Plain() => CallAsync(Context());

    [Benchmark]
    public Task MeasuredAndPaced() => bodies.RunAsync(Context(), CallAsync);

    private static async Task CallAsync(HttpContext context)
    {
        PipeReader reader = context.Request.BodyReader;
        ReadResult read = await reader.ReadAsync();
        reader.AdvanceTo(read.Buffer.End);
        PipeWriter writer = context.Response.BodyWriter;
        Answer.CopyTo(writer.GetSpan(Answer.Length));
        writer.Advance(Answer.Length);
    }

    private DefaultHttpContext Context()
    {
        FeatureCollection features = new();
        features.Set<IHttpRequestFeature>(new HttpRequestFeature { Path = "/etcdserverpb.KV/Put" });
        features.Set<IHttpResponseFeature>(new HttpResponseFeature());
        features.Set<IHttpResponseBodyFeature>(response);
        features.Set<IRequestBodyPipeFeature>(new Request(PipeReader.Create(new(request))));
        return new DefaultHttpContext(features);
    }

    private sealed class Request(PipeReader reader) : IRequestBodyPipeFeature
    {
        public PipeReader Reader => reader;
    }

    /// <summary>Takes everything and keeps nothing.</summary>
    private sealed class Body : PipeWriter, IHttpResponseBodyFeature
    {
        private readonly byte[] memory = new byte[4096];

        public Stream Stream => Stream.Null;

        public PipeWriter Writer => this;

        public override Memory<byte> GetMemory(int sizeHint = 0) => memory;

        public override Span<byte> GetSpan(int sizeHint = 0) => memory;

        public override void Advance(int bytes) { }

        public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) => default;

        public override void CancelPendingFlush() { }

        public override void Complete(Exception? exception = null) { }

        public Task CompleteAsync() => Task.CompletedTask;

        public void DisableBuffering() { }

        public Task SendFileAsync(
            string path,
            long offset,
            long? count,
            CancellationToken cancellationToken = default
        ) => Task.CompletedTask;

        public Task StartAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;
    }
}
