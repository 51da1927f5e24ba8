using System.Diagnostics;
using Google.Protobuf;
using Grpc.Core;
using Loom.Client.Connections;
using Loom.Client.Options;
using Loom.Client.Translation;

namespace Loom.Client.Calls;

/// <summary>Starts one attempt of a unary RPC, of any service.</summary>
internal delegate AsyncUnaryCall<TResponse> Rpc<in TRequest, TResponse>(
    ServerConnection server,
    TRequest request,
    CallOptions options
);

/// <summary>
/// The retry loop of the client. It sends a request to the current server, and retries it there or at the next server,
/// as long as a retry is safe and the call has time left.
/// </summary>
/// <remarks>
/// <para>A failed attempt often does not tell whether the server has applied a write. <see cref="CallKind"/> says
/// whether a retry is safe all the same, and <see cref="ClientCall"/> remembers the doubt over all attempts.</para>
/// <para>Retries at the same server back off from 20 to 500 ms. A retry at another server starts at once, and so does
/// one after a new login.</para>
/// </remarks>
internal sealed class CallRunner(ClientSettings settings, ServerChoice servers)
{
    private const int MaxLogins = 3;
    private const int CorruptionRetries = 6;

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(500);

    // The client's own timeout must fire before the gRPC deadline, because only it knows the outcome of all attempts.
    private static readonly TimeSpan DeadlineMargin = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Whether calls that start from now on retry transient failures (<see cref="ClientCall.MayRetry"/>). A short
    /// command of <c>loom</c> turns this off, so that it reports a lost quorum at once.
    /// </summary>
    public bool MayRetry { get; set; } = true;

    public CallBatcher Batcher { get; } = new();

    public ClientCall Begin(CallKind kind, CancellationToken token, TimeSpan? timeout = null) =>
        new(kind, servers.History, timeout ?? settings.RequestTimeout, token) { MayRetry = MayRetry };

    /// <summary>
    /// Runs a unary call with all its retries, and returns the response of the attempt that succeeded.
    /// </summary>
    /// <exception cref="LoomException">The call has failed. The outcome of the error covers all attempts.</exception>
    public async ValueTask<TResponse> RunAsync<TRequest, TResponse>(
        ClientCall call,
        Credentials caller,
        TRequest request,
        Rpc<TRequest, TResponse> rpc
    )
        where TRequest : IMessage?
    {
        for (int failures = 0, logins = 0; ; failures++)
        {
            (ServerConnection server, Metadata login) = await ChooseAsync(call, caller).ConfigureAwait(false);
            LoomException error;
            Task? response = null;
            try
            {
                int size = request?.CalculateSize() ?? 0;
                using ServerConnection.Waiter waiter = server.Wait(size, mustFinish: call.Kind == CallKind.PlainWrite);

                // A retry is a gRPC call of its own, so that a call which breaks its batch cannot break the next one too. So
                // is a call of the command line, because it sends a deadline, which would hold for the whole batch.
                bool mayTakeShortcut = failures == 0 && !settings.IsForCommand;
                using BatchedCall? batched = mayTakeShortcut
                    ? Batcher.TryAdd(server, call.History, login, request, size)
                    : null;
                if (batched is not null)
                {
                    response = batched.Response;
                    if (await batched.Response.WaitAsync(call.Left, call.Token).ConfigureAwait(false) is { } shared)
                    {
                        call.ThrowIfEndedMeanwhile();
                        return (TResponse)shared;
                    }

                    response = null;
                }

                // A recorded trace gets the spans of gRPC.
                Metadata headers = CallHeaders.Of(login, call.History, server);
                if (
                    mayTakeShortcut
                    && Activity.Current is not { Recorded: true }
                    && PostMethod.Of(request, size) is { } method
                    && server.Posts.TryTake() is { } connection
                )
                {
                    try
                    {
                        Task<IMessage?> post = connection.SendAsync(method, request!, headers, call.History);
                        response = post;
                        if (await post.WaitAsync(call.Left, call.Token).ConfigureAwait(false) is { } posted)
                        {
                            call.ThrowIfEndedMeanwhile();
                            return (TResponse)posted;
                        }
                    }
                    finally
                    {
                        server.Posts.Return(connection);
                    }

                    response = null;
                }

                CallOptions options = new(headers, DeadlineOf(call));
                using AsyncUnaryCall<TResponse> attempt = rpc(server, request, options);
                response = attempt.ResponseAsync;
                TResponse result = await attempt.ResponseAsync.WaitAsync(call.Left, call.Token).ConfigureAwait(false);
                call.History.Reach(attempt.GetTrailers().GetValue(CallMetadata.Position));
                call.ThrowIfEndedMeanwhile();
                return result;
            }
            catch (Exception exception) when (exception is TimeoutException or OperationCanceledException)
            {
                throw GiveUp(call, server, response);
            }
            catch (Exception exception) when (exception is RpcException or ObjectDisposedException)
            {
                error = AttemptFailure.Of(exception, server, wasBegun: response is not null);
            }

            if (AttemptFailure.IsServerGone(error))
            {
                // Check the server even if this call ends here, because the next call must find another server.
                server.Check();
            }

            if (error.Outcome == WriteOutcome.Unknown)
            {
                call.Doubt();
            }

            if (call is { Kind: CallKind.PlainWrite, IsInDoubt: true })
            {
                throw call.Fail(error);
            }

            if (!caller.Renew(login, error.Code) || ++logins > MaxLogins)
            {
                await RecoverAsync(call, server, error, failures).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Waits for a server and a login, and returns the server and the headers for the next attempt.</summary>
    public async ValueTask<(ServerConnection Server, Metadata Headers)> PrepareAsync(
        ClientCall call,
        Credentials caller
    )
    {
        (ServerConnection server, Metadata login) = await ChooseAsync(call, caller).ConfigureAwait(false);
        return (server, CallHeaders.Of(login, call.History, server));
    }

    /// <summary>
    /// Decides whether a failed attempt is retried, and waits out the backoff. It returns at once if the client has
    /// another server by now.
    /// </summary>
    /// <exception cref="LoomException">No further attempt would help, or the call has timed out.</exception>
    public async ValueTask RecoverAsync(ClientCall call, ServerConnection server, LoomException error, int failures)
    {
        if (error.Code == LoomErrorCode.NewEpoch)
        {
            servers.History.End(error.Text);
        }

        call.ThrowIfClientHasEnded();
        Task changed = servers.Changed;
        if (error.Code is LoomErrorCode.DeadlineExceeded or LoomErrorCode.Stopped)
        {
            server.MarkSlow();
        }

        // The client may have closed the connection itself, for a better one to the same endpoint.
        bool hasOther = settings.Endpoints.Length > 1 || (servers.Server is { } next && next != server);

        // An overload is reported and not retried, because a caller can back off only if it is told. The exception is a
        // write in doubt, for which it matters more to learn the outcome.
        if (
            !(call.MayRetry || (hasOther && AttemptFailure.IsServerGone(error)))
            || !(AttemptFailure.MayPass(error) || (call.IsInDoubt && error.Code == LoomErrorCode.Overloaded))
        )
        {
            throw call.Fail(error);
        }

        // A server whose whole state is corrupt would not be ready by now. A server that is ready has already asked all
        // members for the damaged value, so more retries would not help.
        if (
            error.Code == LoomErrorCode.Corruption
            && failures >= CorruptionRetries
            && server.Health == ServerHealth.Ready
        )
        {
            throw call.Fail(error);
        }

        call.Cause = error;
        server.Check();
        if (servers.Server == server)
        {
            TimeSpan pause = FirstPause * (1 << Math.Min(failures, 8));
            await call.WaitAsync(changed, pause < LongestPause ? pause : LongestPause).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Waits until the client has a server, logs the caller in if needed, and returns that server and the headers with
    /// the caller's token.
    /// </summary>
    private async ValueTask<(ServerConnection Server, Metadata Login)> ChooseAsync(ClientCall call, Credentials caller)
    {
        while (true)
        {
            // Taken first, so that the wait below does not miss a change that comes in between.
            Task changed = servers.Changed;
            ServerConnection? server = servers.Server;
            call.ThrowIfOver();
            if (servers.IsClosed)
            {
                throw call.Fail(new LoomException(LoomErrorCode.Stopped, "The client is closed. Make a new one."));
            }

            if (server is not null)
            {
                Metadata login = caller.Headers ?? await caller.LogInAsync(this, call).ConfigureAwait(false);
                return (server, login);
            }

            if (servers.Failure is { } failure)
            {
                call.Cause =
                    failure is { IsTransient: true, Code: not LoomErrorCode.ClusterMismatch } && call.MayRetry
                        ? failure
                        : throw call.Fail(new(failure.Code, failure.Text));
            }

            servers.Start();
            await call.WaitAsync(changed).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Returns the gRPC deadline of an attempt, which is usually null: the client keeps the time itself, because a
    /// deadline costs the server a timer for each call. Only the command line sends one. It may call a member before
    /// the cluster has formed, and the deadline lets that member refuse while the command is still waiting.
    /// </summary>
    private DateTime? DeadlineOf(ClientCall call) =>
        settings.IsForCommand ? DateTime.UtcNow + call.Left + DeadlineMargin : null;

    private static Exception GiveUp(ClientCall call, ServerConnection server, Task? response)
    {
        // The attempt fails when it is disposed of. Observe its exception here, because no caller will.
        _ = response?.ContinueWith(static ended => ended.Exception, TaskScheduler.Default);
        call.Doubt();
        if (call.Token.IsCancellationRequested)
        {
            return call.Cancelled();
        }

        server.MarkSlow();
        return call.TimedOut();
    }
}
