using System.Collections.Frozen;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Loom.AspNetCore.Calls;
using Loom.Etcd.Translation;
using Microsoft.AspNetCore.Http.Features;

namespace Loom.Etcd.Gateway;

/// <summary>
/// Serves etcd's API as JSON over HTTP. A POST of a request returns its response, or a stream of responses with one in
/// each line. The gRPC services do the work (<see cref="GatewayCall"/>), and this class only converts between HTTP
/// bodies and their calls.
/// </summary>
internal sealed partial class JsonGateway(ApiLimits limits, RequestBudget budget)
{
    private FrozenDictionary<string, Endpoint> endpoints = FrozenDictionary<string, Endpoint>.Empty;

    /// <summary>
    /// The patterns of the gateway's routes. etcd also serves the older /v3beta, but no longer /v3alpha.
    /// </summary>
    private static readonly string[] Routes = ["/v3/{**path}", "/v3beta/{**path}"];

    public void Map(IEndpointRouteBuilder routes)
    {
        foreach (string route in Routes)
        {
            routes.Map(route, HandleAsync);
        }
    }

    /// <summary>
    /// Learns the endpoint of each gRPC method. Call it when every service is mapped, before the first request.
    /// </summary>
    public void Bind(IEnumerable<Endpoint> served) =>
        endpoints = served
            .Where(endpoint => endpoint.Metadata.GetMetadata<GrpcMethodMetadata>() is not null)
            .ToFrozenDictionary(
                endpoint => endpoint.Metadata.GetMetadata<GrpcMethodMetadata>()!.Method.FullName,
                StringComparer.Ordinal
            );

    /// <summary>Returns why a body was refused, in etcd's words if it has some for that.</summary>
    internal static string TextOf(JsonBodyException exception) =>
        exception.Refusal is { } code && EtcdError.Words(code).Text is { Length: > 0 } text ? text : exception.Message;

    private async Task HandleAsync(HttpContext context)
    {
        if (
            !GatewayRoutes.All.TryGetValue(
                context.Request.RouteValues["path"] as string ?? "",
                out MethodDescriptor? method
            )
        )
        {
            await GatewayResponse.WriteTextAsync(context.Response, StatusCodes.Status404NotFound);
            return;
        }

        if (!HttpMethods.IsPost(context.Request.Method))
        {
            await GatewayResponse.WriteTextAsync(context.Response, StatusCodes.Status405MethodNotAllowed);
            return;
        }

        // Lift the server's limit on the whole body, which may hold many values. JsonBody limits the size of each.
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } size)
        {
            size.MaxRequestBodySize = null;
        }

        context.Features.Set<IHttpResponseBodyFeature>(
            new PacedResponse(context.Features.GetRequiredFeature<IHttpResponseBodyFeature>(), limits.ResponseTimeout)
        );
        try
        {
            await CallAsync(context, method);
        }
        catch (Exception exception)
            when (context.RequestAborted.IsCancellationRequested
                && exception is OperationCanceledException or IOException
            )
        {
            // The client has gone, so there is no response to send.
        }
    }

    private async Task CallAsync(HttpContext context, MethodDescriptor method)
    {
        using GatewayRequests requests = new(JsonBody.Of(context, budget, limits.BodyTimeout), method);
        bool isAny;
        Endpoint? endpoint;
        try
        {
            RequireTimeout(context.Request);
            isAny = await requests.ReadAsync(context.RequestAborted);
            RequireSize(requests.WaitingBytes);
            endpoint = endpoints.GetValueOrDefault(GatewayRoutes.GrpcPath(method))
                ?? throw new JsonBodyException(StatusCode.Unimplemented, $"unknown service {method.Service.FullName}");
        }
        catch (JsonBodyException exception)
        {
            // grpc-gateway reports Unknown if the first request of a stream of requests cannot be read.
            StatusCode code =
                method.IsClientStreaming && exception.Code == StatusCode.InvalidArgument
                    ? StatusCode.Unknown
                    : exception.Code;
            await ErrorResponse.WriteJsonAsync(
                context.Response,
                new Status(code, TextOf(exception)),
                context.RequestAborted
            );
            return;
        }

        await using GatewayCall call = GatewayCall.Start(context, endpoint, method);
        if (method.IsClientStreaming)
        {
            await StreamBothWaysAsync(context, call, requests, isAny);
            return;
        }

        await requests.SendAsync(call, context.RequestAborted);
        await call.EndRequestsAsync();
        Task response = method.IsServerStreaming ? StreamAsync(context, call) : RespondAsync(context, call);
        await response;
    }

    private static async Task RespondAsync(HttpContext context, GatewayCall call)
    {
        IMessage? message = await call.ReadAsync(context.RequestAborted);

        // Read on to the end of the call. A message counts only if the status that follows it is OK.
        IMessage? end = message is null ? null : await call.ReadAsync(context.RequestAborted);
        Status status = call.Status;
        if (message is not null && end is null && status.StatusCode == StatusCode.OK)
        {
            // The JSON text is built before the first await. Drop the message, so that only the text waits for a slow
            // client.
            Task written = GatewayResponse.WriteAsync(context.Response, message, context.RequestAborted);
            message = null;
            await written;
        }
        else
        {
            await ErrorResponse.WriteJsonAsync(context.Response, status, context.RequestAborted);
        }

        // Complete the response without waiting for the service, which may still be at work after a deadline has
        // passed.
        await context.Response.CompleteAsync();
    }

    private static async Task StreamAsync(HttpContext context, GatewayCall call)
    {
        while (await call.ReadAsync(context.RequestAborted) is { } message)
        {
            await GatewayResponse.WritePieceAsync(context.Response, message, context.RequestAborted);
        }

        if (call.Status.StatusCode != StatusCode.OK)
        {
            await GatewayResponse.WritePieceAsync(context.Response, call.Status, context.RequestAborted);
        }
        else if (!context.Response.HasStarted)
        {
            // Start the response explicitly, so that a stream without messages is chunked like any other.
            GatewayResponse.Begin(context.Response, StatusCode.OK);
            await context.Response.StartAsync(context.RequestAborted);
        }

        await context.Response.CompleteAsync();
    }

    private static async Task StreamBothWaysAsync(
        HttpContext context,
        GatewayCall call,
        GatewayRequests requests,
        bool isAny
    )
    {
        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        Task sending = SendAllAsync(call, requests, isAny, ending.Token);
        try
        {
            await StreamAsync(context, call);
        }
        finally
        {
            await ending.CancelAsync();
            await sending;
        }
    }

    /// <summary>
    /// Passes the requests in a JSON body to a streaming gRPC call as they arrive. <paramref name="isAny"/> says
    /// whether a first request was read already. As in etcd, the first request that cannot be read ends the request
    /// stream, and the responses go on.
    /// </summary>
    private static async Task SendAllAsync(
        GatewayCall call,
        GatewayRequests requests,
        bool isAny,
        CancellationToken ending
    )
    {
        try
        {
            for (bool isNext = isAny; isNext; isNext = await requests.ReadAsync(ending))
            {
                await requests.SendAsync(call, ending);
            }
        }
        catch (Exception exception) when (exception is JsonBodyException or OperationCanceledException or IOException)
        {
            // Only the requests end here. The end of the response stream tells the client the outcome.
        }

        await call.EndRequestsAsync();
    }

    /// <summary>Refuses a request that exceeds gRPC's limit for a message, with the text that etcd sends.</summary>
    private void RequireSize(int bytes)
    {
        if (bytes > limits.MaxMessageBytes)
        {
            throw new JsonBodyException(
                StatusCode.ResourceExhausted,
                $"grpc: received message larger than max ({bytes} vs. {limits.MaxMessageBytes})"
            );
        }
    }

    private static void RequireTimeout(HttpRequest request)
    {
        if (
            request.Headers.TryGetValue("Grpc-Timeout", out Microsoft.Extensions.Primitives.StringValues timeout)
            && !Timeout().IsMatch(timeout.ToString())
        )
        {
            throw new JsonBodyException(StatusCode.InvalidArgument, $"invalid grpc-timeout: {timeout}");
        }
    }

    [GeneratedRegex("^[0-9]{1,8}[HMSmun]$")]
    private static partial Regex Timeout();
}
