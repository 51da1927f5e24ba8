using Loom.Raft.Platform;

namespace Loom.Raft.Transport;

/// <summary>
/// A received and decoded message, ping, pong or chunk, on its way from a receiving thread to the transport's owner.
/// </summary>
internal readonly record struct Delivery(FrameKind Kind, ChannelKind Channel, object? Message, long Stamp, int Bytes);

/// <summary>
/// Delays all that is received from one peer by a fixed time, and keeps its order. It simulates a wide-area link for
/// the demo and for tests, and no safety rule depends on it. When its byte limit is reached, the receiving thread
/// waits, as a sender would for a full TCP window.
/// </summary>
internal sealed class DelayLine : IDisposable
{
    private readonly Queue<(long Due, Delivery Delivery)> held = new();
    private readonly object gate = new();
    private readonly Signal signal = new();
    private readonly long delay;
    private readonly long maxBytes;
    private readonly TransportContext context;
    private readonly Action<Delivery> deliver;
    private readonly Thread thread;
    private long bytes;
    private volatile bool stopping;

    public DelayLine(string peer, TimeSpan delay, TransportContext context, Action<Delivery> deliver)
    {
        this.delay = delay.Ticks * 100;
        this.context = context;
        this.deliver = deliver;
        maxBytes = context.Settings.MaxDelayedBytes;
        thread = context.NewThread($"loom wan {peer}", Run);
    }

    public void Start() => thread.Start();

    public void Add(Delivery delivery)
    {
        lock (gate)
        {
            while (bytes > maxBytes && !stopping)
            {
                Monitor.Wait(gate, 100);
            }
            held.Enqueue((context.Now() + delay, delivery));
            bytes += delivery.Bytes;
        }
        signal.Set();
    }

    public void Dispose()
    {
        stopping = true;
        signal.Set();
    }

    private void Run()
    {
        while (!stopping)
        {
            long wait = long.MaxValue;
            Delivery next = default;
            lock (gate)
            {
                if (held.TryPeek(out (long Due, Delivery Delivery) first))
                {
                    wait = first.Due - context.Now();
                    if (wait <= 0)
                    {
                        next = held.Dequeue().Delivery;
                        bytes -= next.Bytes;
                        Monitor.PulseAll(gate);
                    }
                }
            }
            if (wait <= 0)
            {
                deliver(next);
                context.Events.Settled();
            }
            else
            {
                _ = signal.Wait(Math.Min(wait, 1_000_000_000));
            }
        }
    }
}
