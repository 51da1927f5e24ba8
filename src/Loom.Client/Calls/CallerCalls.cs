using Google.Protobuf;
using Grpc.Core;
using Loom.Client.Connections;
using Loom.Client.Protos;

namespace Loom.Client.Calls;

/// <summary>
/// Makes the reads, writes and other calls of one identity. It adds the identity's credentials, and keeps the client's
/// newest seen revision up to date, so that later reads never go back.
/// </summary>
/// <param name="shared">The state that all identities of the client share.</param>
/// <param name="credentials">The credentials of this identity.</param>
/// <param name="isView">True for a view from <see cref="LoomClient.As"/>. A view does not own the client, so a call
/// after the client was disposed of is not its caller's mistake, and throws no
/// <see cref="ObjectDisposedException"/>.</param>
internal sealed class CallerCalls(SharedClientState shared, Credentials credentials, bool isView)
{
    public SharedClientState Shared => shared;

    public Credentials Credentials => credentials;

    public bool IsView => isView;

    /// <summary>
    /// Runs any unary RPC, with the retries that its <paramref name="kind"/> allows. It is not for the writes that get
    /// a sequence number from <see cref="SessionWrites"/>.
    /// </summary>
    public ValueTask<TResponse> CallAsync<TRequest, TResponse>(
        CallKind kind,
        TRequest request,
        Rpc<TRequest, TResponse> rpc,
        CancellationToken token
    )
        where TRequest : IMessage => CallAsync(Begin(kind, token), request, rpc);

    /// <summary>
    /// Runs a unary RPC for a call from <see cref="Begin"/>. Use it if the response has a revision, and pass that to
    /// <see cref="ClientCall.See"/>.
    /// </summary>
    public ValueTask<TResponse> CallAsync<TRequest, TResponse>(
        ClientCall call,
        TRequest request,
        Rpc<TRequest, TResponse> rpc
    )
        where TRequest : IMessage => shared.Runner.RunAsync(call, credentials, request, rpc);

    /// <summary>
    /// Runs an administrative RPC, whose request is small. If <paramref name="timeout"/> is null, the client's request
    /// timeout applies.
    /// </summary>
    public ValueTask<TResponse> CallAsync<TResponse>(
        CallKind kind,
        Func<ServerConnection, CallOptions, AsyncUnaryCall<TResponse>> rpc,
        TimeSpan? timeout,
        CancellationToken token
    ) =>
        shared.Runner.RunAsync(
            shared.Runner.Begin(kind, token, timeout),
            credentials,
            (IMessage?)null,
            (server, _, options) => rpc(server, options)
        );

    /// <summary>Creates the state of a new call, and starts its timeout.</summary>
    public ClientCall Begin(CallKind kind, CancellationToken token)
    {
        ThrowIfDisposed();
        return shared.Runner.Begin(kind, token);
    }

    public ValueTask<WriteResponse> WriteAsync(StoreWrite write, CancellationToken token) =>
        shared.Settings.IsForCommand
            ? WriteWithoutSessionAsync(Begin(CallKind.PlainWrite, token), write)
            : shared.Writes.WriteAsync(Begin(CallKind.SessionWrite, token), write, credentials);

    public async ValueTask<ReadResponse> ReadAsync(
        ReadRequest request,
        ReadConsistency consistency,
        CancellationToken token
    )
    {
        await shared.Seen.WatchesBegun.WaitAsync(token).ConfigureAwait(false);
        return await ReadNowAsync(Begin(CallKind.Read, token), request, consistency).ConfigureAwait(false);
    }

    /// <summary>
    /// Asks the server for the revision after which a new watch starts. Later reads and writes of the client wait for
    /// the response, so that the watch cannot miss a change that they make or see.
    /// </summary>
    public Task<Revision> BeginWatchAsync(CancellationToken token)
    {
        Task<Revision> now = AskAsync();
        shared.Seen.HoldUntil(now);
        return now;

        async Task<Revision> AskAsync() =>
            new(
                (
                    await ReadNowAsync(Begin(CallKind.Read, token), new(), ReadConsistency.Local).ConfigureAwait(false)
                ).Revision
            );
    }

    public void ThrowIfDisposed()
    {
        if (shared.Servers.IsClosed && !isView)
        {
            throw new ObjectDisposedException(
                "LoomClient",
                "The client was disposed of, or its host has stopped. End the work that uses it first, or make a new one."
            );
        }
    }

    private async ValueTask<WriteResponse> WriteWithoutSessionAsync(ClientCall call, StoreWrite write)
    {
        WriteResponse response = await shared
            .Runner.RunAsync(call, credentials, new WriteRequest { Write = write }, static (server, sent, options) =>
                server.Data.WriteAsync(sent, options)
            )
            .ConfigureAwait(false);
        call.See(response.Revision);
        return response;
    }

    private async ValueTask<ReadResponse> ReadNowAsync(
        ClientCall call,
        ReadRequest request,
        ReadConsistency consistency
    )
    {
        request.MinRevision = Math.Max(call.History.Seen.Number, consistency.MinimumRevision.Number);
        request.MaxAgeMicroseconds = (consistency.MaxAge?.Ticks ?? 0) / TimeSpan.TicksPerMicrosecond;
        request.Freshness = consistency switch
        {
            { IsLinearizable: true } => Freshness.Linearizable,
            { MaxAge: null } => Freshness.Local,
            _ => Freshness.Bounded,
        };
        foreach (KeyRange range in consistency.Scope ?? [])
        {
            request.Scope.Add(
                new KeySpan
                {
                    Key = ByteString.CopyFrom(range.Start.Span),
                    RangeEnd = ByteString.CopyFrom(range.End.Span),
                }
            );
        }

        ReadResponse response = await shared
            .Runner.RunAsync(call, credentials, request, static (server, sent, options) =>
                server.Data.ReadAsync(sent, options)
            )
            .ConfigureAwait(false);
        call.See(response.Revision);
        return response;
    }
}
