using Loom.Raft.Consensus;
using Loom.Raft.Diagnostics;
using Loom.Raft.Proposals;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Transport;

/// <summary>Writes the waiting messages of one channel to its connection, many in one write.</summary>
/// <remarks>
/// Two threads write. The channel's own thread may block, and handles everything. The loop sends small messages itself
/// if it can do so without blocking, because waking a thread costs more than the write.
/// </remarks>
internal sealed class ChannelWriter(Peer peer, TransportContext context)
{
    /// <summary>
    /// The number of bytes that the consensus loop sends to a peer itself before it leaves the rest to the channel's
    /// thread, because the loop has other peers to serve.
    /// </summary>
    private const int MostAtOnce = 16 * 1024;

    private readonly object gate = new();
    private readonly ChannelQueue queue = new(context.Settings.QueueBytes);
    private readonly WireWriter output = new(64 * 1024);
    private readonly WireWriter scratch = new();

    /// <summary>
    /// The connection on which the consensus loop may write directly, or null if only the channel's thread may.
    /// </summary>
    private ChannelWire? open;

    /// <summary>
    /// The bytes of the output buffer that the socket has already accepted. The rest must be sent before anything else.
    /// </summary>
    private int taken;

    /// <summary>Queues a message. Returns false if the queue is full.</summary>
    public bool TryEnqueue(object message) => queue.TryEnqueue(message, ChannelQueue.SizeOf(message));

    /// <summary>
    /// Starts on a new connection. Messages that waited for the previous one are stale, and are dropped.
    /// </summary>
    public void Open(ChannelWire wire)
    {
        lock (gate)
        {
            Empty();
            open = wire.IsSecure || !EagerSocket.IsSupported ? null : wire;
        }
    }

    public void Close()
    {
        lock (gate)
        {
            open = null;
            Empty();
        }
    }

    /// <summary>
    /// Sends the waiting messages without blocking. Returns false if something is left for the channel's thread.
    /// </summary>
    public bool TryWriteNow()
    {
        if (!Monitor.TryEnter(gate))
        {
            return false;
        }
        try
        {
            if (open is null || output.Length > 0)
            {
                return false;
            }
            while (output.Length < MostAtOnce && queue.Dequeue(urgentOnly: false, MostAtOnce) is { } message)
            {
                WriteFrame(KindOf(message), message, Encode);
            }
            taken = output.Length > 0 ? EagerSocket.Send(open.Socket, output.Written) : 0;
            if (taken < output.Length)
            {
                return false;
            }
            ClearOutput();
            return queue.IsEmpty;
        }
        finally
        {
            Monitor.Exit(gate);
        }
    }

    /// <summary>
    /// Sends a pong and a ping, and then the waiting messages. <paramref name="pong"/> is the time in the peer's ping
    /// to echo, and <paramref name="ping"/> the time for a new ping. Each is sent only if it is not 0. The channel's
    /// thread calls it.
    /// </summary>
    /// <returns>False if there was nothing to send.</returns>
    public bool Write(ChannelWire wire, long pong, long ping)
    {
        lock (gate)
        {
            bool wrote = output.Length > 0;
            Send(wire);
            if (pong != 0)
            {
                WriteFrame(FrameKind.Pong, context.Dates.Respond(pong, context.Now()), Pong.Encode);
            }
            if (ping != 0)
            {
                WriteFrame(FrameKind.Ping, ping, static (writer, stamp) => writer.Int64(stamp));
            }
            // A chunked message leaves the output buffer empty, but must count as written. The caller then looks again
            // for messages behind it, whose signal has already been consumed.
            wrote |= WriteWaiting(wire, urgentOnly: false) || output.Length > 0;
            Send(wire);
            return wrote;
        }
    }

    /// <summary>
    /// Encodes waiting messages until the buffer has enough for one write. A message that is too long for a frame is
    /// sent at once, in chunks. Returns whether it took any message.
    /// </summary>
    private bool WriteWaiting(ChannelWire wire, bool urgentOnly)
    {
        bool took = false;
        while (output.Length < Frame.MaxBody && queue.Dequeue(urgentOnly) is { } message)
        {
            took = true;
            if (ChannelQueue.SizeOf(message) <= Frame.MaxBody)
            {
                WriteFrame(KindOf(message), message, Encode);
                continue;
            }
            scratch.Clear();
            Encode(scratch, message);
            SendChunks(wire, KindOf(message));
            return true;
        }

        return took;
    }

    private void SendChunks(ChannelWire wire, FrameKind inner)
    {
        if (scratch.Length > context.Settings.MaxMessageBytes)
        {
            // MaxProposalBytes keeps each proposal below this limit. If a message exceeds it anyway, it can only be
            // dropped, and that must not go unnoticed.
            context.Log.LogError(
                RaftEvents.MessageTooLarge,
                "A message of {Bytes} bytes to {Peer} is above the limit of {Limit} and was dropped",
                scratch.Length,
                peer.Target.Title,
                context.Settings.MaxMessageBytes
            );
            return;
        }
        OutgoingMessage message = new(inner, [scratch.Memory]);
        while (!message.AppendFrame(output))
        {
            Send(wire);
            // Let heartbeats, votes and responses pass between two chunks (rule P5). They are small, so this cannot
            // recurse.
            _ = WriteWaiting(wire, urgentOnly: true);
        }
        Send(wire);
    }

    private void WriteFrame<T>(FrameKind frameKind, T body, Action<WireWriter, T> encode)
    {
        int start = output.Length;
        output.Reserve(Frame.HeaderSize);
        encode(output, body);
        Frame.Seal(output.Patch(start), frameKind);
    }

    private void Send(ChannelWire wire)
    {
        if (output.Length > 0)
        {
            wire.Send(output.Written[taken..]);
            ClearOutput();
        }
    }

    private void Empty()
    {
        queue.Clear();
        ClearOutput();
    }

    private void ClearOutput()
    {
        output.Clear();
        taken = 0;
    }

    private static FrameKind KindOf(object message) => message is Message ? FrameKind.Message : FrameKind.Forward;

    private static void Encode(WireWriter writer, object message)
    {
        if (message is Message consensus)
        {
            MessageCodec.Encode(writer, consensus);
        }
        else
        {
            ForwardCodec.Encode(writer, (ForwardMessage)message);
        }
    }
}
