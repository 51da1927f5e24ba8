using System.Collections.Concurrent;
using System.Net;
using Google.Protobuf;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Loom.Server.Tests.Tracing;

/// <summary>A span as it came over the wire. Its attributes include those of its resource, texts only.</summary>
internal sealed record ReceivedSpan(
    string Trace,
    string Id,
    string Parent,
    string Name,
    Dictionary<string, string> Texts
);

/// <summary>
/// Takes traces as a collector does, over gRPC or HTTP, and decodes them by the field numbers of OTLP's trace.proto.
/// Debian has no collector.
/// </summary>
internal sealed class OtlpReceiver : IAsyncDisposable
{
    private const string GrpcPath = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";

    private readonly ConcurrentQueue<ReceivedSpan> spans = [];
    private readonly WebApplication server;

    public OtlpReceiver(bool grpc)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder
            .WebHost.UseKestrelCore()
            .ConfigureKestrel(kestrel =>
                kestrel.Listen(IPAddress.Loopback, Port, listen =>
                    listen.Protocols = grpc ? HttpProtocols.Http2 : HttpProtocols.Http1
                )
            );
        server = builder.Build();
        server.Run(context => TakeAsync(context, grpc));
    }

    public int Port { get; } = FreePorts.Take();

    public IEnumerable<ReceivedSpan> Spans => spans;

    public Task StartAsync() => server.StartAsync();

    /// <summary>The spans of a trace, once they include all these names.</summary>
    public Task<ReceivedSpan[]> TraceAsync(string trace, params string[] names) =>
        Wait.UntilAsync(
            () => Task.FromResult(spans.Where(span => span.Trace == trace).ToArray()),
            found => !names.Except(found.Select(span => span.Name)).Any(),
            _ => string.Join(", ", spans.Select(span => span.Name))
        );

    public ValueTask DisposeAsync() => server.DisposeAsync();

    private async Task TakeAsync(HttpContext context, bool grpc)
    {
        if (context.Request.Path != (grpc ? GrpcPath : "/v1/traces"))
        {
            context.Response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }

        using MemoryStream body = new();
        await context.Request.Body.CopyToAsync(body);
        foreach (ByteString ofResource in Fields(ByteString.CopyFrom(body.ToArray().AsSpan(grpc ? 5 : 0)), 1))
        {
            foreach (ByteString span in Fields(ofResource, 2).SelectMany(ofScope => Fields(ofScope, 2)))
            {
                string Hex(int field) => Convert.ToHexStringLower(Field(span, field).Span);
                Dictionary<string, string> texts = Fields(Field(ofResource, 1), 1)
                    .Concat(Fields(span, 9))
                    .ToDictionary(
                        pair => Field(pair, 1).ToStringUtf8(),
                        pair => Field(Field(pair, 2), 1).ToStringUtf8()
                    );
                spans.Enqueue(new ReceivedSpan(Hex(1), Hex(2), Hex(4), Field(span, 5).ToStringUtf8(), texts));
            }
        }

        if (grpc)
        {
            context.Response.ContentType = "application/grpc";
            await context.Response.Body.WriteAsync(new byte[5]);
            context.Response.AppendTrailer("grpc-status", "0");
        }
    }

    private static ByteString Field(ByteString message, int number) =>
        Fields(message, number).FirstOrDefault() ?? ByteString.Empty;

    private static List<ByteString> Fields(ByteString message, int number)
    {
        List<ByteString> found = [];
        using CodedInputStream input = message.CreateCodedInput();
        while (input.ReadTag() is not 0 and uint tag)
        {
            if (tag == WireFormat.MakeTag(number, WireFormat.WireType.LengthDelimited))
            {
                found.Add(input.ReadBytes());
            }
            else
            {
                input.SkipLastField();
            }
        }

        return found;
    }
}
