using System.IO.Pipelines;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Calls.Admission;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace Loom.Etcd.Gateway;

/// <summary>
/// Builds the synthetic request that a gRPC endpoint sees when the gateway calls it. It looks like HTTP/2, and has the
/// connection of the real request and those of its headers that mean something to a service.
/// </summary>
internal static class GatewayContext
{
    private const string MetadataPrefix = "Grpc-Metadata-";

    /// <summary>
    /// A response of the gateway is in memory four times: as key-value pairs, as gRPC's bytes, as the message that is
    /// parsed from them, and as JSON text.
    /// </summary>
    private static readonly ResponseCopies Copies = new(4);

    /// <summary>
    /// The headers that are passed on: the caller's token, the deadline and the trace. All else that HTTP clients send,
    /// such as hosts, agents and cookies, is not gRPC metadata.
    /// </summary>
    private static readonly string[] Passed = ["authorization", "token", "grpc-timeout", "traceparent", "tracestate"];

    public static HttpContext Create(
        HttpContext outer,
        string path,
        PipeReader requests,
        PipeWriter responses,
        IHeaderDictionary response,
        CancellationTokenSource lifetime
    )
    {
        FeatureCollection features = new();
        features.Set<IHttpRequestFeature>(
            new HttpRequestFeature
            {
                Protocol = "HTTP/2",
                Method = HttpMethods.Post,
                Scheme = outer.Request.Scheme,
                Path = path,
                Headers = Headers(outer.Request),
            }
        );
        features.Set<IRequestBodyPipeFeature>(new RequestBody(requests));
        features.Set<IHttpResponseFeature>(new Response(outer) { Headers = response });
        features.Set<IHttpResponseBodyFeature>(new ResponseBody(responses));
        features.Set<IHttpRequestLifetimeFeature>(new Lifetime(lifetime));
        features.Set(Copies);
        features.Set(outer.Features.Get<IHttpConnectionFeature>());
        features.Set(outer.Features.Get<ITlsConnectionFeature>());
        if (CallTicket.Of(outer) is { } ticket)
        {
            // The gate may have identified the caller by a certificate, which gives no rights in the gateway.
            ticket.Caller = null;
            features.Set(ticket);
        }

        return new DefaultHttpContext(features) { RequestServices = outer.RequestServices };
    }

    /// <summary>Returns the token that a request sends with the prefix <c>Grpc-Metadata-</c>, or null.</summary>
    public static string? MetadataTokenOf(IHeaderDictionary headers) =>
        headers.TryGetValue(MetadataPrefix + "token", out StringValues found)
        || headers.TryGetValue(MetadataPrefix + "authorization", out found)
            ? Callers.TokenOf(new HeaderDictionary { ["token"] = found })
            : null;

    private static HeaderDictionary Headers(HttpRequest request)
    {
        HeaderDictionary headers = new() { ["Content-Type"] = "application/grpc", ["TE"] = "trailers" };
        foreach ((string name, StringValues values) in request.Headers)
        {
            if (Passed.Contains(name, StringComparer.OrdinalIgnoreCase))
            {
                headers[name] = values;
            }
            else if (
                name.StartsWith(MetadataPrefix, StringComparison.OrdinalIgnoreCase)
                && IsMetadata(name[MetadataPrefix.Length..])
            )
            {
                headers[name[MetadataPrefix.Length..]] = values;
            }
        }

        return headers;
    }

    /// <summary>
    /// Returns whether a client may set this name with the prefix <c>Grpc-Metadata-</c>. It may not set the headers of
    /// the protocol itself.
    /// </summary>
    private static bool IsMetadata(string name) =>
        name.Length > 0
        && !name.StartsWith("grpc-", StringComparison.OrdinalIgnoreCase)
        && !name.StartsWith("content-", StringComparison.OrdinalIgnoreCase)
        && !name.Equals("te", StringComparison.OrdinalIgnoreCase);

    private sealed class RequestBody(PipeReader reader) : IRequestBodyPipeFeature
    {
        public PipeReader Reader => reader;
    }

    /// <summary>
    /// The synthetic HTTP response of a gRPC call that the JSON gateway makes. It never counts as started, so gRPC puts
    /// its status into the headers, where <see cref="GatewayCall"/> reads it.
    /// </summary>
    private sealed class Response(HttpContext outer) : HttpResponseFeature
    {
        /// <summary>
        /// Passes the callback on to the real response, so that it runs when the client has received that one.
        /// </summary>
        public override void OnCompleted(Func<object, Task> callback, object state) =>
            outer.Response.OnCompleted(callback, state);
    }

    private sealed class ResponseBody(PipeWriter writer) : IHttpResponseBodyFeature
    {
        public Stream Stream { get; } = writer.AsStream(leaveOpen: true);

        public PipeWriter Writer => writer;

        public Task CompleteAsync() => writer.CompleteAsync().AsTask();

        public void DisableBuffering()
        {
            // This body has no buffering to disable.
        }

        public Task SendFileAsync(
            string path,
            long offset,
            long? count,
            CancellationToken cancellationToken = default
        ) => throw new NotSupportedException("a service of gRPC sends messages");

        public Task StartAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;
    }

    private sealed class Lifetime(CancellationTokenSource source) : IHttpRequestLifetimeFeature
    {
        public CancellationToken RequestAborted { get; set; } = source.Token;

        public void Abort() => source.Cancel();
    }
}
