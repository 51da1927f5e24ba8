using System.Buffers;
using System.IO.Pipelines;
using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Clients;
using Loom.Client.Protos;
using Loom.Client.Translation;
using Microsoft.AspNetCore.Http.Features;

namespace Loom.AspNetCore.Hosting;

/// <summary>
/// Serves the calls that Loom.Client sends as plain POSTs (<see cref="PostFormat"/>). They pass the same gate before this
/// class as gRPC calls, and the same interceptor and service behind it.
/// </summary>
internal sealed class PostedCalls(DataService data, CallInterceptor calls, RequestBudget budget, ApiLimits limits)
{
    private readonly Method<HelloRequest, HelloResponse> hello = new(
        HelloRequest.Parser,
        MessageShape.Of(HelloRequest.Descriptor),
        data.Hello
    );
    private readonly Method<ReadRequest, ReadResponse> read = new(
        ReadRequest.Parser,
        MessageShape.Of(ReadRequest.Descriptor),
        data.Read
    );
    private readonly Method<RenewRequest, RenewResponse> renew = new(
        RenewRequest.Parser,
        MessageShape.Of(RenewRequest.Descriptor),
        data.Renew
    );

    /// <summary>Serves a request for which <see cref="PostResponse.IsExpected"/> holds.</summary>
    /// <param name="context">The request.</param>
    /// <param name="path">The path of the gRPC method that the request was admitted for.</param>
    public Task ServeAsync(HttpContext context, string? path)
    {
        // No page may call, not even one that may use the JSON gateway.
        if (BrowserPage.HasSent(context.Request, context.Request.Headers.Origin.ToString()))
        {
            return RejectAsync(context, StatusCodes.Status403Forbidden);
        }

        return path switch
        {
            _ when context.Request.ContentLength is null => RejectAsync(context, StatusCodes.Status411LengthRequired),
            _ when context.Request.ContentLength > PostFormat.MaxBytes => RejectAsync(
                context,
                StatusCodes.Status413PayloadTooLarge
            ),
            PostFormat.Read => ServeAsync(context, path, read),
            PostFormat.Renew => ServeAsync(context, path, renew),
            PostFormat.Hello => ServeAsync(context, path, hello),
            _ => RejectAsync(context, StatusCodes.Status415UnsupportedMediaType),
        };
    }

    /// <summary>Responds to a request that no client of Loom sends.</summary>
    private static Task RejectAsync(HttpContext context, int status)
    {
        context.Response.StatusCode = status;
        return Task.CompletedTask;
    }

    private async Task ServeAsync<TRequest, TResponse>(
        HttpContext context,
        string path,
        Method<TRequest, TResponse> method
    )
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage
    {
        ShortCall call = new(context, path);
        TResponse message;
        try
        {
            if (await ReceiveAsync(context) is not { } body)
            {
                context.Abort();
                return;
            }

            message = await calls.UnaryServerHandler(Parse(context, body, method), call, method.Serve);
        }
        catch (RpcException refusal)
        {
            await PostResponse.RefuseAsync(context.Response, refusal);
            return;
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            return;
        }

        HttpResponse response = context.Response;
        response.ContentType = PostFormat.ContentType;
        response.ContentLength = message.CalculateSize();
        response.Headers[CallMetadata.Position] = call.ResponseTrailers.GetValue(CallMetadata.Position);
        await response.StartAsync();
        PacedResponse paced = new(
            context.Features.GetRequiredFeature<IHttpResponseBodyFeature>(),
            limits.ResponseTimeout
        );

        // Protobuf begins with Advance(0), which Kestrel refuses until it has lent a buffer.
        _ = paced.GetMemory();
        message.WriteTo(paced);
        if (paced.IsSmall)
        {
            await paced.FlushAsync();
        }
        else
        {
            await paced.FinishAsync(context.RequestAborted);
        }
    }

    /// <summary>Returns the whole body, or null if the client has gone or does not send it in time.</summary>
    private async ValueTask<ReadOnlySequence<byte>?> ReceiveAsync(HttpContext context)
    {
        PipeReader body = context.Request.BodyReader;
        try
        {
            if (body.TryRead(out ReadResult first))
            {
                if (first.Buffer.Length == context.Request.ContentLength)
                {
                    return first.Buffer;
                }

                body.AdvanceTo(first.Buffer.Start);
            }

            using CancellationTokenSource late = new(limits.BodyTimeout);
            ReadResult all = await body.ReadAtLeastAsync((int)context.Request.ContentLength!, late.Token);
            return all.Buffer;
        }
        catch (Exception exception) when (exception is OperationCanceledException or IOException)
        {
            return null;
        }
    }

    /// <summary>Charges a request to its caller as <see cref="MeasuredRequests"/> does, and then parses and consumes it.</summary>
    private TRequest Parse<TRequest, TResponse>(
        HttpContext context,
        ReadOnlySequence<byte> body,
        Method<TRequest, TResponse> method
    )
        where TRequest : class, IMessage<TRequest>
        where TResponse : class
    {
        try
        {
            if (body.Length > RequestBudget.SmallBytes)
            {
                RequestBudget own = budget.Of(context);
                int fields = method.Shape.CountFields(body, own.MaxParts);
                if (own.LoginFault(body.Length, fields) is { } fault)
                {
                    throw GrpcErrors.Refused(fault);
                }

                if (!own.TryCharge(body.Length, fields))
                {
                    throw GrpcErrors.Refused(LoomErrorCode.Overloaded);
                }
            }

            return method.Parser.ParseFrom(body);
        }
        catch (InvalidProtocolBufferException)
        {
            throw GrpcErrors.From(DataDecoding.Invalid("The body of the request is not a message of this method."));
        }
        finally
        {
            context.Request.BodyReader.AdvanceTo(body.End);
        }
    }

    private sealed record Method<TRequest, TResponse>(
        MessageParser<TRequest> Parser,
        MessageShape Shape,
        UnaryServerMethod<TRequest, TResponse> Serve
    )
        where TRequest : class, IMessage<TRequest>
        where TResponse : class;
}
