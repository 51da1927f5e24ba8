using Google.Protobuf;
using Loom.Client.Protos;
using Loom.Store;

namespace Loom.Client.Calls;

/// <summary>The calls of one identity on a client.</summary>
/// <param name="core">The client.</param>
/// <param name="credentials">Who calls.</param>
/// <param name="isView">It does not own the client, so a call after the end is no mistake of its caller.</param>
internal sealed class CallerCalls(ClientCore core, Credentials credentials, bool isView)
{
    public ClientCore Core => core;

    public Credentials Credentials => credentials;

    public bool IsView => isView;

    public static NotSupportedException NotSupported(string what, string instead) =>
        new($"A client cannot {what}. Nothing was done. Use {instead}.");

    /// <summary>Any unary RPC outside of the session.</summary>
    public ValueTask<TResponse> CallAsync<TRequest, TResponse>(
        CallKind kind,
        TRequest request,
        Rpc<TRequest, TResponse> rpc,
        CancellationToken token
    )
        where TRequest : IMessage => core.Runner.RunAsync(Begin(kind, token), credentials, request, rpc);

    public ClientCall Begin(CallKind kind, CancellationToken token)
    {
        ThrowIfDisposed();
        return core.Runner.Begin(kind, token);
    }

    public ValueTask<WriteResponse> WriteAsync(StoreWrite write, CancellationToken token)
    {
        ThrowIfDisposed();
        return core.Writes.WriteAsync(write, credentials, token);
    }

    public async ValueTask<ReadResponse> ReadAsync(
        ReadRequest request,
        ReadConsistency consistency,
        CancellationToken token
    )
    {
        request.MinRevision = Math.Max(core.Seen.Number, consistency.MinimumRevision.Number);
        request.MaxAgeMicroseconds = (consistency.MaxAge?.Ticks ?? 0) / TimeSpan.TicksPerMicrosecond;
        request.Freshness =
            consistency.IsLinearizable ? Freshness.Linearizable
            : consistency.MaxAge is null ? Freshness.Local
            : Freshness.Bounded;
        ReadResponse response = await CallAsync(
                CallKind.Read,
                request,
                static (server, sent, options) => server.Data.ReadAsync(sent, options),
                token
            )
            .ConfigureAwait(false);
        core.Seen.Raise(response.Revision);
        return response;
    }

    /// <summary>Notes the revision of a response of etcd's API.</summary>
    public Revision See(long revision)
    {
        core.Seen.Raise(revision);
        return new Revision(revision);
    }

    public void ThrowIfDisposed()
    {
        if (core.Servers.IsClosed && !isView)
        {
            throw new ObjectDisposedException(
                "LoomClient",
                "The client was disposed of, or its host has stopped. End the work that uses it first, or make a new one."
            );
        }
    }
}
