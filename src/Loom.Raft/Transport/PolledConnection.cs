using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;

namespace Loom.Raft.Transport;

/// <summary>
/// Sends and receives the same frames as a <see cref="BulkConnection"/>, but never blocks, so that one thread can serve
/// many connections. One thread uses it. Each call may throw an <see cref="IOException"/> or a
/// <see cref="SocketException"/>.
/// </summary>
internal sealed class PolledConnection : IDisposable
{
    private readonly ChannelWire wire;
    private readonly PolledStream stream;
    private readonly SslStream? tls;
    private readonly Queue<OutgoingMessage> outgoing = new();
    private readonly FrameReader frames = FrameReader.OfObserver();
    private Task<int>? decrypting;

    /// <summary>
    /// Takes over a connection whose handshake is complete. This object owns the wire and its socket from now on.
    /// </summary>
    public PolledConnection(ChannelWire wire)
    {
        this.wire = wire;
        stream = new PolledStream(wire.Socket);
        tls = wire.SwitchTo(stream);
    }

    public Socket Socket => wire.Socket;

    /// <inheritdoc cref="ChannelWire.Certificate"/>
    public X509Certificate2? Certificate => wire.Certificate;

    /// <summary>
    /// True if the system has accepted all that was sent. The owner sends more only then, which bounds the queue.
    /// </summary>
    public bool IsIdle => outgoing.Count == 0 && !stream.IsBlocked;

    /// <summary>True if <see cref="Receive"/> may find a message without another wait for the socket.</summary>
    public bool IsReadable { get; set; } = true;

    /// <summary>Queues a message without a copy, so many connections can share its parts.</summary>
    public void Send(FrameKind kind, params IReadOnlyList<ReadOnlyMemory<byte>> parts) =>
        outgoing.Enqueue(new OutgoingMessage(kind, parts));

    /// <summary>
    /// Writes about 64 KiB (one full frame) of the queued messages to the socket and no more, so that the other
    /// connections are served too.
    /// </summary>
    /// <param name="scratch">A buffer, which this call overwrites.</param>
    public void Flush(WireWriter scratch)
    {
        stream.Flush();
        if (stream.IsBlocked || outgoing.Count == 0)
        {
            return;
        }

        scratch.Clear();
        while (scratch.Length < Frame.MaxBody && outgoing.TryPeek(out OutgoingMessage? next))
        {
            _ = next.AppendFrame(scratch) ? outgoing.Dequeue() : null;
        }

        (tls ?? (Stream)stream).Write(scratch.Written);
    }

    /// <summary>
    /// Processes at most one received frame, which is a whole message or a chunk of a long one. Returns the message
    /// that it completes, or null if there is none yet. The body is valid until the next call.
    /// </summary>
    public (FrameKind Kind, ReadOnlyMemory<byte> Body)? Receive(int mostBytes)
    {
        if (!frames.TryTake(mostBytes, out (FrameKind, ReadOnlyMemory<byte>)? message, out _))
        {
            IsReadable = Fill();
        }

        return message;
    }

    public void Dispose()
    {
        PeerDial.HangUp(wire.Socket);
        wire.Dispose();
    }

    /// <summary>Reads from the socket into the frame buffer. Returns false if nothing has arrived.</summary>
    private bool Fill()
    {
        int? read = tls is null ? stream.Receive(frames.MakeRoom().Span) : Decrypt(tls);
        frames.Filled(read == 0 ? throw new EndOfStreamException("the peer closed the connection") : read ?? 0);
        return read is not null;
    }

    /// <summary>
    /// Reads decrypted bytes, or returns null if there are none yet. It uses the asynchronous read of SslStream,
    /// because the synchronous one cannot pause inside a TLS record. That read still runs on this thread.
    /// </summary>
    private int? Decrypt(SslStream secured)
    {
        stream.Resume();
        decrypting ??= secured.ReadAsync(frames.MakeRoom()).AsTask();
        if (decrypting is not { IsCompleted: true } done)
        {
            return null;
        }

        decrypting = null;
        return done.GetAwaiter().GetResult();
    }
}
