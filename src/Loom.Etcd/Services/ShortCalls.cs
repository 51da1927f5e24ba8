using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Microsoft.AspNetCore.Http.Features;
using Wire = Loom.Etcd.Protos;

namespace Loom.Etcd.Services;

/// <summary>
/// A fast path that serves the usual Range, Put and Txn without routing and gRPC's generic layers, to save CPU
/// (decision 0018). A call is usual if a leader is known, and the request is one small message that has arrived whole.
/// Every other request passes untouched.
/// </summary>
/// <remarks>The interceptor and the service are the same on both paths. On the fast path only the client watches the
/// deadline, which is enough because the store bounds each wait by itself.</remarks>
internal sealed class ShortCalls(KvService kv, CallInterceptor calls, HeaderSource headers, ApiLimits limits)
{
    private const string ContentType = "application/grpc";

    // The size of one HTTP/2 frame. Such a request is parsed at once, so it needs nothing from the RequestBudget.
    private const int FrameBytes = 16 << 10;

    private readonly UnaryServerMethod<Wire.RangeRequest, Wire.RangeResponse> range = kv.Range;
    private readonly UnaryServerMethod<Wire.PutRequest, Wire.PutResponse> put = kv.Put;
    private readonly UnaryServerMethod<Wire.TxnRequest, Wire.TxnResponse> txn = kv.Txn;
    private readonly int maxBytes = Math.Min(FrameBytes, limits.MaxMessageBytes);

    public Task RunAsync(HttpContext context, RequestDelegate next) =>
        context.Request.Path.Value switch
        {
            "/etcdserverpb.KV/Range" when Take(context, Wire.RangeRequest.Parser) is { } request => ServeAsync(
                context,
                request,
                range
            ),
            "/etcdserverpb.KV/Put" when Take(context, Wire.PutRequest.Parser) is { } request => ServeAsync(
                context,
                request,
                put
            ),
            "/etcdserverpb.KV/Txn" when Take(context, Wire.TxnRequest.Parser) is { } request => ServeAsync(
                context,
                request,
                txn
            ),
            _ => next(context),
        };

    /// <summary>
    /// Consumes and parses a gRPC request if it can bypass ASP.NET Core's routing: it is one small message that has
    /// arrived whole, and a leader is known. Otherwise it returns null, and has consumed nothing.
    /// </summary>
    private T? Take<T>(HttpContext context, MessageParser<T> parser)
        where T : class, IMessage<T>
    {
        HttpRequest request = context.Request;
        if (
            !HttpMethods.IsPost(request.Method)
            || !HttpProtocol.IsHttp2(request.Protocol)
            || request.ContentType != ContentType
            || !headers.HasLeader
            || !request.BodyReader.TryRead(out ReadResult read)
        )
        {
            return null;
        }

        T? message = read.IsCompleted ? Parse(read.Buffer, parser) : null;
        request.BodyReader.AdvanceTo(message is null ? read.Buffer.Start : read.Buffer.End);
        return message;
    }

    private T? Parse<T>(ReadOnlySequence<byte> frame, MessageParser<T> parser)
        where T : class, IMessage<T>
    {
        if (
            frame.Length > maxBytes
            || frame.FirstSpan is not [0, _, _, _, _, ..] first
            || BinaryPrimitives.ReadInt32BigEndian(first[1..]) != frame.Length - GrpcFrame.HeaderBytes
        )
        {
            return null;
        }

        try
        {
            return parser.ParseFrom(frame.Slice(GrpcFrame.HeaderBytes));
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    private async Task ServeAsync<TRequest, TResponse>(
        HttpContext context,
        TRequest request,
        UnaryServerMethod<TRequest, TResponse> method
    )
        where TRequest : class
        where TResponse : class, IMessage
    {
        HttpResponse response = context.Response;
        response.ContentType = ContentType;
        TResponse message;
        try
        {
            message = await calls.UnaryServerHandler(
                request,
                new ShortCall(context, context.Request.Path.Value!),
                method
            );
        }
        catch (RpcException refusal)
        {
            ErrorResponse.WriteGrpc(response.Headers, refusal);
            return;
        }

        await response.StartAsync();
        int size = message.CalculateSize();
        if (size <= PacedResponse.SmallBytes)
        {
            GrpcFrame.Write(response.BodyWriter, message, size);
        }
        else
        {
            PacedResponse paced = new(
                context.Features.GetRequiredFeature<IHttpResponseBodyFeature>(),
                limits.ResponseTimeout
            );
            GrpcFrame.Write(paced, message, size);
            await paced.FinishAsync(context.RequestAborted);
        }

        context.Features.GetRequiredFeature<IHttpResponseTrailersFeature>().Trailers.GrpcStatus = "0";
    }
}
