using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Transport;

/// <summary>
/// Holds the messages that wait to be sent on one channel, up to a limit in bytes (rule P5). When it is full, a new
/// message is dropped. That is safe, because consensus and the forwarder both retry.
/// </summary>
/// <remarks>
/// There are two queues, because a heartbeat or a vote must be able to overtake an append that travels in chunks.
/// Appends keep their order among themselves.
/// </remarks>
internal sealed class ChannelQueue(long maxBytes)
{
    private readonly object gate = new();
    private readonly Queue<object> urgent = new();
    private readonly Queue<object> ordered = new();
    private long bytes;

    /// <summary>
    /// Queues a <see cref="Message"/> or a <see cref="ForwardMessage"/>. Returns false if the queue is full.
    /// </summary>
    public bool TryEnqueue(object message, int size)
    {
        lock (gate)
        {
            // An empty queue takes even a message above the limit, because a single large entry must be able to travel
            // (rule P5).
            if (bytes > 0 && bytes + size > maxBytes)
            {
                return false;
            }
            bytes += size;
            (message is Message and not AppendRequest ? urgent : ordered).Enqueue(message);
            return true;
        }
    }

    /// <summary>True if no message waits.</summary>
    public bool IsEmpty
    {
        get
        {
            lock (gate)
            {
                return urgent.Count + ordered.Count == 0;
            }
        }
    }

    /// <summary>
    /// Removes and returns the next message, urgent ones first, or returns null if there is none to send.
    /// </summary>
    /// <param name="urgentOnly">True to take only urgent messages, because an append is being sent in chunks.</param>
    /// <param name="mostBytes">The max size of the message. A longer one stays queued, with all that follow it.</param>
    public object? Dequeue(bool urgentOnly, int mostBytes = int.MaxValue)
    {
        lock (gate)
        {
            Queue<object> from = urgentOnly || urgent.Count > 0 ? urgent : ordered;
            if (!from.TryPeek(out object? message) || SizeOf(message) is var size && size > mostBytes)
            {
                return null;
            }
            _ = from.Dequeue();
            bytes -= size;
            return message;
        }
    }

    /// <summary>
    /// Drops all messages. What waited for a broken connection is stale, and must not be sent on the next one.
    /// </summary>
    public void Clear()
    {
        lock (gate)
        {
            urgent.Clear();
            ordered.Clear();
            bytes = 0;
        }
    }

    public static int SizeOf(object message) =>
        message switch
        {
            Message consensus => MessageCodec.SizeOf(consensus),
            ForwardMessage forward => ForwardCodec.SizeOf(forward),
            _ => throw new ArgumentException("not a message of a channel", nameof(message)),
        };
}
