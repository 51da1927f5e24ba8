using Google.Protobuf;
using Grpc.Core;
using Loom.Client.Connections;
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

    /// <summary>Any unary RPC outside of the session.</summary>
    public ValueTask<TResponse> CallAsync<TRequest, TResponse>(
        CallKind kind,
        TRequest request,
        Rpc<TRequest, TResponse> rpc,
        CancellationToken token
    )
        where TRequest : IMessage => core.Runner.RunAsync(Begin(kind, token), credentials, request, rpc);

    /// <summary>An RPC of an operator. Its request is small. Without a timeout it has the client's.</summary>
    public ValueTask<TResponse> CallAsync<TResponse>(
        CallKind kind,
        Func<ServerConnection, CallOptions, AsyncUnaryCall<TResponse>> rpc,
        TimeSpan? timeout,
        CancellationToken token
    ) =>
        core.Runner.RunAsync(
            core.Runner.Begin(kind, token, timeout),
            credentials,
            (IMessage?)null,
            (server, _, options) => rpc(server, options)
        );

    public ClientCall Begin(CallKind kind, CancellationToken token)
    {
        ThrowIfDisposed();
        return core.Runner.Begin(kind, token);
    }

    public ValueTask<WriteResponse> WriteAsync(StoreWrite write, CancellationToken token)
    {
        ThrowIfDisposed();
        return core.Settings.IsForCommand
            ? WriteWithoutSessionAsync(write, token)
            : core.Writes.WriteAsync(write, credentials, token);
    }

    public async ValueTask<ReadResponse> ReadAsync(
        ReadRequest request,
        ReadConsistency consistency,
        CancellationToken token
    )
    {
        await core.Seen.WatchesBegun.WaitAsync(token).ConfigureAwait(false);
        return await ReadNowAsync(request, consistency, token).ConfigureAwait(false);
    }

    /// <summary>Asks for the revision after which a watch begins. Later reads and writes of the client wait for it.</summary>
    public Task<Revision> BeginWatchAsync(CancellationToken token)
    {
        Task<Revision> now = AskAsync();
        core.Seen.HoldUntil(now);
        return now;

        async Task<Revision> AskAsync() =>
            new((await ReadNowAsync(new(), ReadConsistency.Local, token).ConfigureAwait(false)).Revision);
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

    private async ValueTask<WriteResponse> WriteWithoutSessionAsync(StoreWrite write, CancellationToken token)
    {
        WriteResponse response = await CallAsync(
                CallKind.PlainWrite,
                new WriteRequest { Write = write },
                static (server, sent, options) => server.Data.WriteAsync(sent, options),
                token
            )
            .ConfigureAwait(false);
        core.Seen.Raise(response.Revision);
        return response;
    }

    private async ValueTask<ReadResponse> ReadNowAsync(
        ReadRequest request,
        ReadConsistency consistency,
        CancellationToken token
    )
    {
        request.MinRevision = Math.Max(core.Seen.Number, consistency.MinimumRevision.Number);
        request.MaxAgeMicroseconds = (consistency.MaxAge?.Ticks ?? 0) / TimeSpan.TicksPerMicrosecond;
        request.Freshness = consistency switch
        {
            { IsLinearizable: true, Scope: null } => Freshness.Linearizable,
            { IsLinearizable: true } => Freshness.WholeStore,
            { MaxAge: null } => Freshness.Local,
            _ => Freshness.Bounded,
        };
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
}
