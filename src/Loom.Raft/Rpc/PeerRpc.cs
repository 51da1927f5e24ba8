using Loom.Platform;
using Loom.Raft.Transport;

namespace Loom.Raft.Rpc;

/// <summary>
/// Carries this member's requests to its peers, on connections of their own (N2), so that none delays consensus. Each
/// line is a thread, and ends when it has had no request for a while. A member that is never asked has none.
/// </summary>
/// <param name="transport">The present one: a member that joins again makes another.</param>
internal sealed class PeerRpc(Func<PeerTransport> transport) : IDisposable
{
    /// <summary>Lines to one peer.</summary>
    public const int MaxLines = 4;

    /// <summary>Requests to one peer that wait for a line. A further one is refused.</summary>
    public const int MaxWaiting = 64;

    /// <summary>Less than <see cref="ChannelSettings.BulkSilenceLimit"/>, after which the peer hangs up.</summary>
    private static readonly TimeSpan IdleLimit = TimeSpan.FromSeconds(10);

    private static readonly RpcResponse Closed = RpcResponse.None("was not asked: the asking member has stopped");

    private readonly Dictionary<MemberId, Lines> peers = [];
    private readonly object gate = new();
    private readonly CancellationTokenSource closing = new();

    /// <summary>Ends with the token at the latest.</summary>
    public async Task<RpcResponse> CallAsync(MemberId peer, RpcRequest request, CancellationToken cancellationToken)
    {
        // No waiting for a member that is known to be gone.
        if (!closing.IsCancellationRequested && !transport().IsUp(peer, ChannelKind.Control))
        {
            string problem = transport().ProblemOf(peer);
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

    /// <summary>Responds to all who wait, and ends the lines. More than once is fine.</summary>
    public void Dispose()
    {
        closing.Cancel();
        lock (gate)
        {
            Monitor.PulseAll(gate);
        }
    }

    /// <summary>Null: a line will take it.</summary>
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

            // Before the caller goes on, so that its next request finds this line.
            lock (gate)
            {
                lines.Idle++;
            }

            next.RpcResponse.SetResult(reply);
        }
    }

    /// <summary>Null: the line ends.</summary>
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
