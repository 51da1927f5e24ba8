using System.Net.Sockets;
using Loom.Platform;
using Loom.Raft.Transport;
using RpcHandler = System.Func<
    System.ReadOnlyMemory<byte>,
    System.Threading.CancellationToken,
    System.Threading.Tasks.ValueTask<byte[]>
>;

namespace Loom.Raft.Rpc;

/// <summary>
/// The RPC handlers of this member, by topic. They run on the thread pool, and an exception in a handler never affects
/// the replica.
/// </summary>
internal sealed class RpcHandlers
{
    /// <summary>
    /// The maximum number of requests of one topic that run at once. A further request is refused. The limit is for
    /// each topic, so that a handler that hangs does not block the others.
    /// </summary>
    public const int MaxRunning = 32;

    private readonly Dictionary<string, Topic> topics = new(StringComparer.Ordinal);
    private int observerConnections;

    public IDisposable Add(string name, RpcHandler response, bool isForObservers = false)
    {
        Topic topic = new(this, name, response) { IsForObservers = isForObservers };
        lock (topics)
        {
            return topics.TryAdd(name, topic)
                ? topic
                : throw new InvalidOperationException(
                    $"The topic '{name}' has a handler on this member already. Dispose of that one first, or choose another topic."
                );
        }
    }

    /// <summary>
    /// Runs the handler of a request, and returns its response or the reason why there is none. It never throws, and
    /// returns at the request's timeout even if the handler is still running.
    /// </summary>
    public async Task<RpcResponse> ReplyAsync(RpcRequest request, CancellationToken cancellationToken)
    {
        if (Find(request.Topic) is not { } topic)
        {
            return RpcResponse.None($"does not answer '{request.Topic}': it is starting, or runs another version");
        }

        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(request.Timeout);
        try
        {
            return await topic.RunAsync(request.Bytes, timeout.Token).WaitAsync(timeout.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return RpcResponse.Late;
        }
    }

    public bool IsForObservers(string topic) => Find(topic) is { IsForObservers: true };

    /// <summary>
    /// Serves one request after the other, on the connection's own thread, until the caller hangs up.
    /// </summary>
    public void Serve(BulkConnection connection)
    {
        while (TryServe(connection, isObserver: false)) { }
    }

    /// <summary>
    /// Serves one request of an observer. If <see cref="MaxRunning"/> observers are already being served, it returns
    /// without a response.
    /// </summary>
    public void ServeObserver(BulkConnection connection)
    {
        try
        {
            if (Interlocked.Increment(ref observerConnections) <= MaxRunning)
            {
                _ = TryServe(connection, isObserver: true);
            }
        }
        finally
        {
            Interlocked.Decrement(ref observerConnections);
        }
    }

    private bool TryServe(BulkConnection connection, bool isObserver)
    {
        try
        {
            if (connection.Receive(RpcRequest.MaxWireBytes) is not (FrameKind.RpcRequest, ReadOnlyMemory<byte> body))
            {
                return false;
            }

            RpcRequest request = RpcRequest.Decode(body.Span);
            RpcResponse reply =
                isObserver && !IsForObservers(request.Topic)
                    ? RpcResponse.None($"does not answer '{request.Topic}' to an observer")
                    : ReplyAsync(request, CancellationToken.None).GetAwaiter().GetResult();
            reply.Encode(connection.Begin());
            connection.Send(FrameKind.RpcResponse);
            return true;
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
        {
            // The caller has no more requests, or has given up. It reports that itself.
            return false;
        }
    }

    private Topic? Find(string name)
    {
        lock (topics)
        {
            return topics.GetValueOrDefault(name);
        }
    }

    private void Remove(string name, Topic topic)
    {
        lock (topics)
        {
            if (topics.GetValueOrDefault(name) == topic)
            {
                topics.Remove(name);
            }
        }
    }

    private sealed class Topic(RpcHandlers owner, string name, RpcHandler response) : IDisposable
    {
        private int running;

        public bool IsForObservers { get; init; }

        public Task<RpcResponse> RunAsync(ReadOnlyMemory<byte> request, CancellationToken cancellationToken)
        {
            if (Interlocked.Increment(ref running) <= MaxRunning)
            {
                return Task.Run(() => RespondAsync(request, cancellationToken), CancellationToken.None);
            }

            Interlocked.Decrement(ref running);
            return Task.FromResult(RpcResponse.None($"is busy with {MaxRunning} other requests of '{name}'"));
        }

        public void Dispose() => owner.Remove(name, this);

        private async Task<RpcResponse> RespondAsync(ReadOnlyMemory<byte> request, CancellationToken cancellationToken)
        {
            try
            {
                long began = MonotonicClock.Nanoseconds;
                byte[] bytes = await response(request, cancellationToken).ConfigureAwait(false);
                return bytes.Length <= RpcResponse.MaxBytes
                    ? new RpcResponse(bytes)
                    {
                        RoundTrip = TimeSpan.FromTicks((MonotonicClock.Nanoseconds - began) / 100),
                    }
                    : RpcResponse.None(
                        $"has an answer of {bytes.Length} bytes, and at most {RpcResponse.MaxBytes} are allowed"
                    );
            }
            catch (Exception e)
            {
                return cancellationToken.IsCancellationRequested
                    ? RpcResponse.Late
                    : RpcResponse.None($"failed to answer: {e.Message}");
            }
            finally
            {
                Interlocked.Decrement(ref running);
            }
        }
    }
}
