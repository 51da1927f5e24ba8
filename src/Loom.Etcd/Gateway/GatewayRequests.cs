using Google.Protobuf;
using Google.Protobuf.Reflection;
using Loom.AspNetCore.Calls;

namespace Loom.Etcd.Gateway;

/// <summary>
/// Reads the requests in a JSON body one at a time, and passes them to a call. Once the service has a request, nothing
/// of it is kept here and its share of the <see cref="RequestBudget"/> is released, because a stream may stay open for
/// days after its first request.
/// </summary>
internal sealed class GatewayRequests(JsonBody body, MethodDescriptor method) : IDisposable
{
    private IMessage? waiting;

    /// <summary>
    /// The size in protobuf's encoding of the request that was read and not yet sent, or 0 if there is none.
    /// </summary>
    public int WaitingBytes => waiting?.CalculateSize() ?? 0;

    /// <summary>Reads the next request, and returns false if the body has ended.</summary>
    /// <exception cref="JsonBodyException">The next JSON value is not a valid request of this method.</exception>
    public async ValueTask<bool> ReadAsync(CancellationToken cancellationToken)
    {
        waiting = await body.ReadAsync(cancellationToken) is { } json ? JsonRequest.Read(json, method.InputType) : null;
        return waiting is not null;
    }

    /// <summary>
    /// Passes the request that was last read from the JSON body to the gRPC call, or an empty request if there is none.
    /// </summary>
    public async ValueTask SendAsync(GatewayCall call, CancellationToken cancellationToken)
    {
        await call.SendAsync(Take(), cancellationToken);
        body.Release();
    }

    public void Dispose() => body.Release();

    private IMessage Take()
    {
        IMessage taken = waiting ?? JsonRequest.Empty(method.InputType);
        waiting = null;
        return taken;
    }
}
