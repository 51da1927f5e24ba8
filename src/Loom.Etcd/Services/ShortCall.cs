using Grpc.Core;

namespace Loom.Etcd.Services;

/// <summary>
/// The minimal call context that <see cref="ShortCalls"/> gives to the interceptor and the service. They read all else
/// from the HTTP context.
/// </summary>
internal sealed class ShortCall(HttpContext http) : ServerCallContext
{
    protected override string MethodCore { get; } = http.Request.Path.Value!;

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

    protected override Metadata ResponseTrailersCore => throw new NotSupportedException();

    protected override AuthContext AuthContextCore => throw new NotSupportedException();

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        throw new NotSupportedException();

    protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) =>
        throw new NotSupportedException();
}
