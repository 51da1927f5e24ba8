using Grpc.Core;
using Grpc.Net.Client;
using Loom.Raft.Platform;
using Loom.Server.Cli.Client;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Following;

/// <summary>
/// Calls of a command that runs for long. A call that fails at one endpoint is made again at the next, round after
/// round. So each call must be safe to repeat. One task uses it at a time; <see cref="Fork"/> makes one for another.
/// </summary>
internal sealed class Failover(NodeClient client) : IDisposable
{
    /// <summary>How long a command looks for a member after it lost its own, unless the user says otherwise.</summary>
    public static readonly TimeSpan DefaultRetryFor = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan QuickConnect = TimeSpan.FromSeconds(2);

    private GrpcChannel? channel;
    private int at;
    private bool hadResponse;

    public string Endpoint => client.Endpoints[at];

    /// <summary>How long one call may take: <c>--timeout</c>.</summary>
    public TimeSpan Timeout => client.Timeout;

    public Failover Fork() => new(client) { at = at, hadResponse = hadResponse };

    public Task<T> CallAsync<T>(
        Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> call,
        TimeSpan retryFor,
        CancellationToken cancellationToken
    ) => RunAsync((invoker, options) => call(invoker, options).ResponseAsync, Timeout, retryFor, cancellationToken);

    /// <param name="attempt">One try.</param>
    /// <param name="eachTry">The deadline in its options.</param>
    /// <param name="retryFor">
    /// No round begins after this time. Before the first response it is <see cref="Timeout"/>, or one round if no endpoint
    /// can be reached: a wrong address shall be reported at once.
    /// </param>
    /// <param name="cancellationToken">Ends it.</param>
    /// <exception cref="CommandException">The cluster refused the call, or the timeout is over.</exception>
    public async Task<T> RunAsync<T>(
        Func<CallInvoker, CallOptions, Task<T>> attempt,
        TimeSpan eachTry,
        TimeSpan retryFor,
        CancellationToken cancellationToken
    )
    {
        long began = MonotonicClock.Nanoseconds;
        while (true)
        {
            CommandException? worst = null;
            int logins = 0;
            for (int tried = 0; tried < client.Endpoints.Count + logins; tried++)
            {
                try
                {
                    return await TryAsync(attempt, eachTry, cancellationToken);
                }
                catch (Exception exception) when (exception is RpcException or CommandException)
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    CommandException failure = Leave(exception);
                    worst = worst is null || worst.ExitCode == ExitCode.Unreachable ? failure : worst;

                    // A token that has ended says nothing about the member. The round gets one more try, with a new one.
                    logins = exception is RpcException { StatusCode: StatusCode.Unauthenticated } ? 1 : logins;
                }
            }

            TimeSpan limit =
                hadResponse ? retryFor
                : worst!.ExitCode == ExitCode.Unreachable ? TimeSpan.Zero
                : Timeout;
            if (Since(began) >= limit)
            {
                throw worst!.ExitCode == ExitCode.Unreachable && client.Endpoints.Count > 1
                    ? CommandException.Unreachable(
                        $"none of {string.Join(", ", client.Endpoints)} can be reached",
                        worst.Fix
                    )
                    : worst;
            }

            await Task.Delay(Pause, cancellationToken);
        }
    }

    /// <summary>A call or a stream failed: the next one goes to the next endpoint.</summary>
    /// <returns>The failure in words.</returns>
    /// <exception cref="CommandException">Another member would say the same.</exception>
    public CommandException Leave(Exception exception)
    {
        RpcException? error = exception as RpcException;
        CommandException failure =
            exception as CommandException ?? RpcFailure.Translate(error!, write: false, Endpoint);
        if (error?.StatusCode == StatusCode.Unauthenticated)
        {
            client.ForgetToken();
        }
        else if (
            failure.ExitCode is not (ExitCode.Unreachable or ExitCode.NoQuorum)
            && failure.Code != "LOOM1008"
            && error?.StatusCode is not (StatusCode.Cancelled or StatusCode.Internal or StatusCode.Aborted)
        )
        {
            throw failure;
        }

        // A channel that is kept would pause ever longer before it connects again.
        Dispose();
        at = (at + 1) % client.Endpoints.Count;
        return failure;
    }

    /// <summary>Writes to a stream. If the stream has ended, its next read says why.</summary>
    public static async Task SendAsync<T>(IClientStreamWriter<T> stream, T message)
    {
        try
        {
            await stream.WriteAsync(message);
        }
        catch (Exception exception)
            when (exception is RpcException or InvalidOperationException or IOException or OperationCanceledException)
        {
            // Reported by the read.
        }
    }

    /// <summary>The time since a reading of <see cref="MonotonicClock"/>.</summary>
    public static TimeSpan Since(long nanoseconds) =>
        TimeSpan.FromTicks((MonotonicClock.Nanoseconds - nanoseconds) / TimeSpan.NanosecondsPerTick);

    public void Dispose()
    {
        channel?.Dispose();
        channel = null;
    }

    private async Task<T> TryAsync<T>(
        Func<CallInvoker, CallOptions, Task<T>> attempt,
        TimeSpan limit,
        CancellationToken cancellationToken
    )
    {
        // A command that has lost its member must find the next one before its lease ends.
        bool hurries = hadResponse && client.Endpoints.Count > 1 && limit > QuickConnect;
        channel ??= NodeClient.Open(Endpoint, client.Tls, hurries ? QuickConnect : limit, pings: true);
        CallOptions Options() => new(deadline: DateTime.UtcNow + limit, cancellationToken: cancellationToken);
        CallInvoker invoker = await client.InvokerAsync(channel, Endpoint, Options());
        T response = await attempt(invoker, Options());
        hadResponse = true;
        return response;
    }
}
