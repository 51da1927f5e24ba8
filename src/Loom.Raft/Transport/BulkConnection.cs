using System.Net.Sockets;

namespace Loom.Raft.Transport;

/// <summary>
/// A connection for snapshots and requests, which its owner reads and writes with blocking calls on its own thread
/// (rules N1 and N2).
/// </summary>
/// <remarks>
/// <para>It carries one message at a time in each direction. A message that does not fit into one frame travels in
/// chunks, as on the other channels, but nothing passes between the chunks. Nothing is queued, so a sender that is
/// faster than its peer waits in <see cref="Send"/>.</para>
/// <para>One thread at a time uses it. Only <see cref="Dispose"/> may be called from another thread, and it ends the
/// first thread's wait.</para>
/// </remarks>
internal sealed class BulkConnection : IDisposable
{
    private readonly ChannelWire wire;
    private readonly WireWriter output = new(Frame.HeaderSize + Frame.MaxBody);
    private readonly WireWriter piece = new(Frame.HeaderSize + Frame.MaxBody);
    private readonly FrameReader frames = FrameReader.OfBulk();

    /// <summary>Wraps a connection whose handshake is complete.</summary>
    /// <param name="wire">The connection.</param>
    /// <param name="peer">The member at the other end.</param>
    /// <param name="silenceLimit">The time after which a wait to receive or to send ends the connection, in
    /// nanoseconds.</param>
    public BulkConnection(ChannelWire wire, MemberId peer, long silenceLimit)
    {
        this.wire = wire;
        Peer = peer;
        wire.Socket.ReceiveTimeout = wire.Socket.SendTimeout = (int)(silenceLimit / 1_000_000);
    }

    public MemberId Peer { get; }

    /// <summary>Changes the time after which a wait to receive ends the connection, in nanoseconds.</summary>
    public void LimitSilence(long silence) => wire.Socket.ReceiveTimeout = (int)(silence / 1_000_000);

    /// <summary>Returns the writer for the body of the next message, which <see cref="Send"/> then sends.</summary>
    public WireWriter Begin()
    {
        output.Clear();
        output.Reserve(Frame.HeaderSize);
        return output;
    }

    /// <summary>Sends the message whose body was written to the writer that <see cref="Begin"/> has returned.</summary>
    /// <exception cref="SocketException">The connection is broken, or the peer accepted no bytes within the
    /// limit.</exception>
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

    /// <summary>Waits for the next message. Its body is valid until the next call.</summary>
    /// <param name="maxBytes">The max size of the message. A longer one is refused before it is buffered.</param>
    /// <exception cref="IOException">The peer closed the connection, or violated the protocol
    /// (<see cref="WireException"/>).</exception>
    /// <exception cref="SocketException">The connection is broken, or was silent for longer than the limit.</exception>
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
