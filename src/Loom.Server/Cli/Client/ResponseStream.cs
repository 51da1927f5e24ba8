using Grpc.Core;
using Loom.Client.Calls;
using Loom.Client.Connections;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Client;

/// <summary>
/// Reads the responses of one streaming call. The timeout applies to each response, so the whole stream may take long.
/// </summary>
internal sealed class ResponseStream<T>(
    CommandClient client,
    ServerConnection server,
    Func<AsyncServerStreamingCall<T>> begin,
    CancellationToken interrupted
) : IDisposable
    where T : class
{
    private readonly ServerConnection.Waiter waiter = server.Wait(mustFinish: true);
    private AsyncServerStreamingCall<T>? call;
    private bool isDisposed;

    /// <summary>Returns the next response, or null if the stream has ended.</summary>
    /// <exception cref="CommandException">The stream has failed, or timed out.</exception>
    public async Task<T?> NextAsync()
    {
        try
        {
            call ??= begin();
            return await call.ResponseStream.MoveNext(interrupted).WaitAsync(client.Timeout, interrupted)
                ? call.ResponseStream.Current
                : null;
        }
        catch (TimeoutException)
        {
            server.MarkSlow();
            throw new CommandException(
                ExitCode.NoQuorum,
                $"{client.LastEndpoint} sent nothing for {client.Timeout.TotalSeconds} s",
                "give it more time with --timeout, or ask another member with --endpoints",
                "LOOM1009"
            );
        }
        catch (Exception exception) when (exception is RpcException or ObjectDisposedException)
        {
            interrupted.ThrowIfCancellationRequested();
            server.Check();
            throw client.Translate(AttemptFailure.Of(exception, server, wasBegun: true));
        }
    }

    public void Dispose()
    {
        if (!Interlocked.Exchange(ref isDisposed, true))
        {
            call?.Dispose();
            waiter.Dispose();
        }
    }
}
