using Loom.Raft;
using Loom.Raft.Transport;
using Loom.Simulation.Cluster;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Observers;

/// <summary>One end of an observer's connection.</summary>
internal interface IFeedReader
{
    /// <summary>False: frames wait in the socket, because the process is paused or busy.</summary>
    bool Reads { get; }

    void Take(FrameKind kind, ReadOnlyMemory<byte> body);

    /// <summary>The other end has closed the connection.</summary>
    void Closed();
}

/// <summary>
/// One direction of an observer's connection, like TCP: frames keep their order, and none is doubled. A cut link or a
/// reader that is busy only delays them. Frames that were sent before the close may still arrive, however late.
/// </summary>
internal sealed class FeedPipe(SimCluster cluster, SimRandom random, long latency, Func<bool> isCut)
{
    private const long FirstRetry = 50 * Ns.Microsecond;
    private const long Retransmission = 200 * Ns.Millisecond;

    [ThreadStatic]
    private static WireWriter? writer;

    // A frame without a body is the close.
    private readonly Queue<(long At, FrameKind Kind, byte[]? Body)> frames = [];
    private long retry = FirstRetry;
    private bool isMoving;
    private bool isClosed;

    /// <summary>Null: that end is gone, and what arrives is lost.</summary>
    public IFeedReader? Reader { get; set; }

    /// <summary>Bytes that were sent and are not read yet.</summary>
    public long Unread { get; private set; }

    /// <summary>Called when the reader has made space.</summary>
    public Action? Drained { get; set; }

    public void Send<T>(FrameKind kind, T message, Action<WireWriter, T> encode)
    {
        WireWriter bytes = writer ??= new WireWriter();
        bytes.Clear();
        encode(bytes, message);
        Add(kind, bytes.Written.ToArray());
    }

    /// <summary>Half of the closes are resets, which lose the frames that are under way.</summary>
    public void Close()
    {
        if (!isClosed && random.Chance(0.5))
        {
            frames.Clear();
        }

        Add(default, null);
        isClosed = true;
    }

    private void Add(FrameKind kind, byte[]? body)
    {
        if (isClosed)
        {
            return;
        }

        bool isLost = !cluster.Network.Calm && random.Chance(cluster.Swarm.Network.Loss / 4);
        long delay = latency + random.Tail(latency / 4) + (isLost ? Retransmission : 0);
        frames.Enqueue((cluster.Scheduler.Now + delay, kind, body));
        Unread += body?.Length ?? 0;
        if (!isMoving)
        {
            isMoving = true;
            cluster.Scheduler.After(delay, Move);
        }
    }

    private void Move()
    {
        while (Reader is { } reader && frames.TryPeek(out (long At, FrameKind Kind, byte[]? Body) next))
        {
            if (next.At > cluster.Scheduler.Now)
            {
                cluster.Scheduler.At(next.At, Move);
                return;
            }

            if (!reader.Reads || isCut())
            {
                retry = Math.Min(2 * retry, Retransmission);
                cluster.Scheduler.After(retry, Move);
                return;
            }

            retry = FirstRetry;
            _ = frames.Dequeue();
            if (next.Body is null)
            {
                reader.Closed();
            }
            else
            {
                Unread -= next.Body.Length;
                reader.Take(next.Kind, next.Body);
                Drained?.Invoke();
            }
        }

        isMoving = false;
    }
}
