using System.Net.Sockets;

namespace Loom.Raft.Transport;

/// <summary>
/// An accepted or dialled bulk channel (N2): a blocking socket (N1), used on the caller's thread. It carries one message
/// at a time in each direction, in frames. A message that does not fit into one frame travels as chunks, like on the
/// other channels, but nothing passes between them.
/// A sender that is faster than the peer reads waits in <see cref="Send"/>: nothing is queued here.
/// One thread at a time uses it. Only <see cref="Dispose"/> may come from another thread, and it ends the first one's
/// wait.
/// </summary>
internal sealed class BulkConnection : IDisposable
{
    private readonly ChannelWire wire;
    private readonly WireWriter output = new(Frame.HeaderSize + Frame.MaxBody);
    private readonly WireWriter piece = new(Frame.HeaderSize + Frame.MaxBody);
    private readonly FrameReader frames = FrameReader.OfBulk();

    /// <param name="wire">Behind its handshake.</param>
    /// <param name="peer">Who stands at the other end.</param>
    /// <param name="silenceLimit">ns: a wait for bytes, or for room to send, that takes longer ends the
    /// connection.</param>
    public BulkConnection(ChannelWire wire, MemberId peer, long silenceLimit)
    {
        this.wire = wire;
        Peer = peer;
        wire.Socket.ReceiveTimeout = wire.Socket.SendTimeout = (int)(silenceLimit / 1_000_000);
    }

    public MemberId Peer { get; }

    /// <summary>From now on a wait for bytes that takes longer (ns) ends the connection.</summary>
    public void LimitSilence(long silence) => wire.Socket.ReceiveTimeout = (int)(silence / 1_000_000);

    /// <summary>A writer for the next message's body; <see cref="Send"/> sends it.</summary>
    public WireWriter Begin()
    {
        output.Clear();
        output.Reserve(Frame.HeaderSize);
        return output;
    }

    /// <exception cref="SocketException">Broken, or the peer took nothing for longer than the limit.</exception>
    public void Send(FrameKind kind)
    {
        if (output.Length - Frame.HeaderSize <= Frame.MaxBody)
        {
            Frame.Seal(output.Patch(0), kind);
            wire.Send(output.Written);
            return;
        }
        OutgoingMessage message = new(kind, [output.Memory[Frame.HeaderSize..]]);
        for (bool isSent = false; !isSent; )
        {
            piece.Clear();
            isSent = message.AppendFrame(piece);
            wire.Send(piece.Written);
        }
    }

    /// <summary>The next message; its body is valid until the next call.</summary>
    /// <param name="maxBytes">A longer message is refused before its bytes are kept.</param>
    /// <exception cref="IOException">The peer closed the connection, or speaks wrongly
    /// (<see cref="WireException"/>).</exception>
    /// <exception cref="SocketException">Broken, or silent for longer than the limit.</exception>
    public (FrameKind Kind, ReadOnlyMemory<byte> Body) Receive(int maxBytes)
    {
        (FrameKind, ReadOnlyMemory<byte>)? message = null;
        while (message is null)
        {
            if (!frames.TryTake(maxBytes, out message, out _))
            {
                int read = wire.Receive(frames.MakeRoom().Span);
                frames.Filled(read > 0 ? read : throw new EndOfStreamException("the peer closed the connection"));
            }
        }
        return message.Value;
    }

    public void Dispose()
    {
        wire.ForgetTrust();
        PeerDial.HangUp(wire.Socket);
    }
}
