using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;

namespace Loom.Raft.Transport;

/// <summary>
/// The frames of a <see cref="BulkConnection"/>, for a thread that serves many connections. No call waits.
/// One thread uses it. Each call may throw an <see cref="IOException"/> or a <see cref="SocketException"/>.
/// </summary>
internal sealed class PolledConnection : IDisposable
{
    private readonly ChannelWire wire;
    private readonly PolledStream stream;
    private readonly SslStream? tls;
    private readonly Queue<OutgoingMessage> outgoing = new();
    private readonly FrameReader frames = FrameReader.OfObserver();
    private Task<int>? decrypting;

    /// <param name="wire">Behind its handshake. This connection owns it and its socket from now on.</param>
    public PolledConnection(ChannelWire wire)
    {
        this.wire = wire;
        stream = new PolledStream(wire.Socket);
        tls = wire.SwitchTo(stream);
    }

    public Socket Socket => wire.Socket;

    /// <inheritdoc cref="ChannelWire.Certificate"/>
    public X509Certificate2? Certificate => wire.Certificate;

    /// <summary>The system has taken all that was given. The owner sends only then, which bounds the queue.</summary>
    public bool IsIdle => outgoing.Count == 0 && !stream.IsBlocked;

    /// <summary><see cref="Receive"/> may have a message without a wait for the socket.</summary>
    public bool IsReadable { get; set; } = true;

    /// <summary>Queues a message without a copy, so many connections can share its parts.</summary>
    public void Send(FrameKind kind, params IReadOnlyList<ReadOnlyMemory<byte>> parts) =>
        outgoing.Enqueue(new OutgoingMessage(kind, parts));

    /// <summary>Gives the system about one longest frame, so that the other connections get their turn.</summary>
    /// <param name="scratch">Is overwritten.</param>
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

    /// <summary>Takes one frame at most. Null: no whole message yet. The body is valid until the next call.</summary>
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

    /// <summary>False: nothing has come.</summary>
    private bool Fill()
    {
        int? read = tls is null ? stream.Receive(frames.MakeRoom().Span) : Decrypt(tls);
        frames.Filled(read == 0 ? throw new EndOfStreamException("the peer closed the connection") : read ?? 0);
        return read is not null;
    }

    /// <summary>The synchronous read of SslStream cannot pause inside a record. This one can, and runs on this thread.</summary>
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
