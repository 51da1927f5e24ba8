using Loom.Platform;
using Loom.Raft.Transport;

namespace Loom.Raft.Rpc;

/// <summary>
/// Sends this member's RPC requests to its peers. They use connections of their own, so that no request delays
/// consensus (rule N2).
/// </summary>
/// <remarks>
/// A <i>line</i> is one connection with its own thread, and carries one request at a time. Lines are started on demand,
/// and end after they have been idle for a while. So a peer that is never asked costs no thread.
/// </remarks>
/// <param name="transport">Returns the current transport. A member that rejoins its cluster creates a new one.</param>
/// <param name="problemOf">Returns why a peer is not connected, or an empty text if that is not known.</param>
internal sealed class PeerRpc(Func<PeerTransport> transport, Func<MemberId, string> problemOf) : IDisposable
{
    /// <summary>
    /// The maximum number of connections to one peer, and thus of requests that it serves for this member at once.
    /// </summary>
    public const int MaxLines = 4;

    /// <summary>
    /// The maximum number of requests to one peer that wait for a connection. A further request is refused.
    /// </summary>
    public const int MaxWaiting = 64;

    /// <summary>
    /// How long an unused connection stays open. It is less than <see cref="ChannelSettings.BulkSilenceLimit"/>, after
    /// which the peer closes the connection.
    /// </summary>
    private static readonly TimeSpan IdleLimit = TimeSpan.FromSeconds(10);

    private static readonly RpcResponse Closed = RpcResponse.None("was not asked: the asking member has stopped");

    private readonly Dictionary<MemberId, Lines> peers = [];
    private readonly object gate = new();
    private readonly CancellationTokenSource closing = new();

    /// <summary>
    /// Sends a request to a peer, and returns its response or the reason why there is none. If the token is cancelled,
    /// it returns <see cref="RpcResponse.Late"/> and does not throw.
    /// </summary>
    public async Task<RpcResponse> CallAsync(MemberId peer, RpcRequest request, CancellationToken cancellationToken)
    {
        // Do not wait for a member that is known to be disconnected.
        if (!closing.IsCancellationRequested && !transport().IsUp(peer, ChannelKind.Control))
        {
            string problem = problemOf(peer);
            return RpcResponse.None(problem.Length > 0 ? $"is not connected: {problem}" : "is not connected");
        }

        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(
            cancellationToken,
            closing.Token
        );
        Waiting waiting = new(request, end.Token);
        try
        {
            RpcResponse reply = Enqueue(peer, waiting)
                ?? await waiting.RpcResponse.Task.WaitAsync(end.Token).ConfigureAwait(false);
            return reply.Problem is not null && closing.IsCancellationRequested ? Closed : reply;
        }
        catch (OperationCanceledException)
        {
            lock (gate)
            {
                peers.GetValueOrDefault(peer)?.Waiting.Remove(waiting);
            }

            return closing.IsCancellationRequested ? Closed : RpcResponse.Late;
        }
    }

    /// <summary>
    /// Completes all waiting calls with a problem, and ends the connections. It may be called more than once.
    /// </summary>
    public void Dispose()
    {
        closing.Cancel();
        lock (gate)
        {
            Monitor.PulseAll(gate);
        }
    }

    /// <summary>
    /// Queues an RPC request to a peer, and starts another connection if one is needed and allowed. Returns a refusal,
    /// or null if the request was queued.
    /// </summary>
    private RpcResponse? Enqueue(MemberId peer, Waiting waiting)
    {
        lock (gate)
        {
            if (closing.IsCancellationRequested)
            {
                return Closed;
            }

            Lines lines = peers.GetValueOrDefault(peer) ?? (peers[peer] = new Lines());
            if (lines.Waiting.Count == MaxWaiting)
            {
                return RpcResponse.None($"was not asked: {MaxWaiting} other RPCs wait for it");
            }

            lines.Waiting.Add(waiting);
            if (lines.Waiting.Count > lines.Idle && lines.Count < MaxLines)
            {
                // The thread outlives the caller, and must not keep its context.
                new Thread(() => Run(peer, lines)) { IsBackground = true, Name = "loom rpc" }.UnsafeStart();
                lines.Count++;
                lines.Idle++;
            }

            Monitor.PulseAll(gate);
            return null;
        }
    }

    private void Run(MemberId peer, Lines lines)
    {
        using RpcConnection line = new(peer, transport().NewRpcDialler());
        while (Take(peer, lines) is { } next)
        {
            RpcResponse reply = line.Call(next.RpcRequest, next.End);

            // Count the line as idle before the caller continues, so that its next request reuses this line.
            lock (gate)
            {
                lines.Idle++;
            }

            next.RpcResponse.SetResult(reply);
        }
    }

    /// <summary>
    /// Waits for the next request to this peer. Returns null if the calling thread must end, because it was idle for
    /// too long or the member is closing.
    /// </summary>
    private Waiting? Take(MemberId peer, Lines lines)
    {
        long until = MonotonicClock.Nanoseconds + (IdleLimit.Ticks * 100);
        lock (gate)
        {
            while (lines.Waiting.Count == 0 && !closing.IsCancellationRequested && MonotonicClock.Nanoseconds < until)
            {
                Monitor.Wait(gate, (int)Math.Max(1, (until - MonotonicClock.Nanoseconds) / 1_000_000));
            }

            lines.Idle--;
            if (lines.Waiting is [Waiting first, ..])
            {
                lines.Waiting.RemoveAt(0);
                return first;
            }

            if (--lines.Count == 0)
            {
                peers.Remove(peer);
            }

            return null;
        }
    }

    /// <summary>
    /// The queue of requests to one peer, the number of threads that serve it, and how many of them are idle.
    /// </summary>
    private sealed class Lines
    {
        public List<Waiting> Waiting { get; } = [];

        public int Count { get; set; }

        public int Idle { get; set; }
    }

    private sealed class Waiting(RpcRequest request, CancellationToken end)
    {
        public RpcRequest RpcRequest => request;

        public CancellationToken End => end;

        public TaskCompletionSource<RpcResponse> RpcResponse { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
