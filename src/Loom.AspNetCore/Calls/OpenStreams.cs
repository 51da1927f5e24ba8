using Grpc.Core;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// Tracks the calls that last until their client leaves, such as watches and lease renewals, and ends them cleanly when
/// the node stops.
/// </summary>
/// <remarks>The node waits until their final status is sent before it closes connections. A client that sees its
/// connection end in the middle of a stream cannot tell a node that stops from a broken network.</remarks>
internal sealed class OpenStreams(IHostApplicationLifetime lifetime, LeaderLoss leader)
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(5);

    // How long to wait after Kestrel has reported the last stream as completed. The trailers still have to leave
    // through Kestrel's own writing loop, which reports nothing.
    private static readonly TimeSpan Trailers = TimeSpan.FromMilliseconds(30);

    private int count;

    /// <summary>
    /// Runs a stream until it ends or its client leaves. It also ends the stream, with an error for the client, when
    /// the node stops, or when the leader is lost and the client requires one.
    /// </summary>
    /// <exception cref="RpcException">Unavailable, if the node stops or knows no leader.</exception>
    public Task RunAsync(ServerCallContext context, Func<CancellationTokenSource, Task> stream) =>
        RunAsync(context, async ending =>
        {
            await stream(ending);
            return true;
        });

    /// <summary>
    /// Runs a call that may wait long for its one response, such as a lock. It ends the call as it ends a stream: when
    /// the client leaves, the node stops, or a required leader is lost.
    /// </summary>
    public async Task<T> RunAsync<T>(ServerCallContext context, Func<CancellationTokenSource, Task<T>> call)
    {
        Interlocked.Increment(ref count);
        context
            .GetHttpContext()
            .Response.OnCompleted(() =>
            {
                Interlocked.Decrement(ref count);
                return Task.CompletedTask;
            });
        CancellationToken leaderless = MemberFacts.AsksForLeader(context) ? leader.Take() : CancellationToken.None;
        try
        {
            using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(
                context.CancellationToken,
                lifetime.ApplicationStopping,
                leaderless
            );
            return await call(ending);
        }
        catch (OperationCanceledException) when (lifetime.ApplicationStopping.IsCancellationRequested)
        {
            throw GrpcErrors.Refused(LoomErrorCode.Stopped);
        }
        catch (OperationCanceledException) when (leaderless.IsCancellationRequested)
        {
            throw GrpcErrors.Refused(LoomErrorCode.NoQuorum);
        }
    }

    /// <summary>
    /// Ends all streams, and waits until their responses are sent. It waits at most for <paramref name="limit"/>, so
    /// that a client that does not read its connection cannot hold up the stop.
    /// </summary>
    public async Task EndAsync(TimeSpan limit, CancellationToken cancellationToken)
    {
        lifetime.StopApplication();
        if (Volatile.Read(ref count) == 0)
        {
            return;
        }

        long until = Environment.TickCount64 + (long)limit.TotalMilliseconds;
        while (
            Volatile.Read(ref count) > 0
            && Environment.TickCount64 < until
            && !cancellationToken.IsCancellationRequested
        )
        {
            await Task.Delay(Poll, CancellationToken.None);
        }

        await Task.Delay(Trailers, CancellationToken.None);
    }
}
