using Grpc.Core;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// The minimal context of a call that bypasses gRPC's server, for the interceptor and the service. They read all else
/// from the HTTP context.
/// </summary>
internal sealed class ShortCall(HttpContext http, string method) : ServerCallContext
{
    protected override string MethodCore => method;

    /// <summary>
    /// Holds the HTTP context under the key where <c>GetHttpContext</c> looks for it, according to its documentation.
    /// </summary>
    protected override IDictionary<object, object> UserStateCore { get; } =
        new Dictionary<object, object>(1) { ["__HttpContext"] = http };

    protected override CancellationToken CancellationTokenCore => http.RequestAborted;

    protected override DateTime DeadlineCore => DateTime.MaxValue;

    protected override Status StatusCore { get; set; }

    protected override WriteOptions? WriteOptionsCore { get; set; }

    protected override string HostCore => throw new NotSupportedException();

    protected override string PeerCore => throw new NotSupportedException();

    protected override Metadata RequestHeadersCore => throw new NotSupportedException();

    protected override Metadata ResponseTrailersCore => field ??= [];

    protected override AuthContext AuthContextCore => throw new NotSupportedException();

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        throw new NotSupportedException();

    protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) =>
        throw new NotSupportedException();
}
