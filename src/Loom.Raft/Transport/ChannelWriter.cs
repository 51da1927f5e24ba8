using Loom.Raft.Consensus;
using Loom.Raft.Diagnostics;
using Loom.Raft.Proposals;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Transport;

/// <summary>
/// What goes out on a channel: many waiting messages in one write. Two threads write. The channel's own may block. The loop
/// sends small messages by itself where the way is free, because waking a thread costs more than the write.
/// </summary>
internal sealed class ChannelWriter(Peer peer, TransportContext context)
{
    /// <summary>More than this, in bytes, is left to the channel's thread: the loop has other peers to serve.</summary>
    private const int MostAtOnce = 16 * 1024;

    private readonly object gate = new();
    private readonly ChannelQueue queue = new(context.Settings.QueueBytes);
    private readonly WireWriter output = new(64 * 1024);
    private readonly WireWriter scratch = new();

    /// <summary>Where the loop may write. Null: nowhere.</summary>
    private ChannelWire? open;

    /// <summary>Bytes of the output that the socket has taken. The rest goes out before anything else.</summary>
    private int taken;

    /// <summary>False: the queue is full.</summary>
    public bool TryEnqueue(object message) => queue.TryEnqueue(message, ChannelQueue.SizeOf(message));

    /// <summary>Nothing stale after a gap: what waited for the connection before is not sent on this one.</summary>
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

    /// <summary>Sends what waits, without blocking. False: something is left for the channel's thread.</summary>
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

    /// <summary>The channel's thread: sends stamps that are not 0, and what waits. False: there was nothing.</summary>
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
            // A chunked message leaves nothing in the output, but what waits behind it was announced by a signal that
            // is already spent.
            wrote |= WriteWaiting(wire, urgentOnly: false) || output.Length > 0;
            Send(wire);
            return wrote;
        }
    }

    /// <summary>
    /// Collects whole frames up to one write's worth; a message too long for a frame is sent in chunks from here.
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
            // A bound that no proposal passes (MaxProposalBytes); dropping is all that is left, and it must not be
            // silent.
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
            // Between two chunks heartbeats, votes and responses pass (P5). They are small, so this cannot recurse.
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
