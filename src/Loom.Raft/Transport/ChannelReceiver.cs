using System.Buffers.Binary;
using System.Net.Sockets;
using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Transport;

/// <summary>
/// The receiving half of a channel. It reads frames from an accepted connection on that connection's own thread, and
/// passes the messages to the <see cref="Peer"/>.
/// </summary>
internal sealed class ChannelReceiver(
    ChannelWire wire,
    Peer peer,
    ChannelKind channel,
    MemberId self,
    ChannelSettings settings
)
{
    private readonly FrameReader frames = FrameReader.OfChannel();

    /// <summary>Receives until the connection ends, is silent for too long, or sends something invalid.</summary>
    /// <exception cref="WireException">The peer violated the protocol.</exception>
    /// <exception cref="IOException">TLS failed.</exception>
    /// <exception cref="SocketException">The connection is broken, or was silent for longer than the limit.</exception>
    public void Run()
    {
        wire.Socket.ReceiveTimeout = (int)(settings.SilenceLimitOf(channel) / 1_000_000);
        while (wire.Receive(frames.MakeRoom().Span) is > 0 and int read)
        {
            frames.Filled(read);
            TakeFrames();
        }
    }

    /// <summary>
    /// Delivers all complete frames in the buffer. A decoded message has its own copy of its bytes, so the buffer can
    /// be reused.
    /// </summary>
    private void TakeFrames()
    {
        bool hasTaken = false;
        int maxBytes = settings.MaxMessageBytes;
        try
        {
            while (frames.TryTake(maxBytes, out (FrameKind, ReadOnlyMemory<byte>)? message, out bool isChunk))
            {
                hasTaken = true;
                if (isChunk)
                {
                    // Each chunk is a sign of life, so that a long message does not make its sender look dead
                    // (rule P5).
                    peer.Arrived(new Delivery(FrameKind.ChunkNext, channel, null, 0, 0));
                }
                if (message is var (kind, body))
                {
                    Take(kind, body.Span, isChunk);
                }
            }
        }
        finally
        {
            // Messages that came before an invalid frame must be processed too.
            if (hasTaken)
            {
                peer.Settled();
            }
        }
    }

    private void Take(FrameKind kind, ReadOnlySpan<byte> body, bool wasChunked)
    {
        switch (kind)
        {
            case FrameKind.Message or FrameKind.Forward:
                TakeMessage(kind, body);
                break;
            case FrameKind.Pong when !wasChunked:
                Pong pong = Pong.Decode(body);
                peer.Arrived(new Delivery(kind, channel, pong, pong.Echo, Frame.HeaderSize));
                break;
            case FrameKind.Ping when !wasChunked:
                if (body.Length != 8)
                {
                    throw new WireException("a ping of the wrong length");
                }
                peer.Arrived(
                    new Delivery(kind, channel, null, BinaryPrimitives.ReadInt64LittleEndian(body), Frame.HeaderSize)
                );
                break;
            default:
                throw new WireException($"a frame of kind {(byte)kind} in the middle of a channel");
        }
    }

    private void TakeMessage(FrameKind kind, ReadOnlySpan<byte> body)
    {
        object message;
        MemberId from,
            to;
        if (kind == FrameKind.Message)
        {
            Message consensus = MessageCodec.Decode(body);
            message = consensus;
            from = consensus.From;
            to = consensus.To;
        }
        else
        {
            ForwardMessage forward = ForwardCodec.Decode(body);
            message = forward;
            from = forward.From;
            to = forward.To;
        }
        // The handshake has established who the peer is. It may not send messages in another member's name.
        if (from != peer.Target.Id || to != self)
        {
            throw new WireException($"a message from {from} to {to} on the channel from {peer.Target.Id} to {self}");
        }
        if ((kind == FrameKind.Message) != (channel == ChannelKind.Control))
        {
            throw new WireException($"a {kind} on the {channel} channel");
        }
        peer.Arrived(new Delivery(kind, channel, message, 0, body.Length));
    }
}
