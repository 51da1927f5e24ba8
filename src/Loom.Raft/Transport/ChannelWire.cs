using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Loom.Platform.Tls;

namespace Loom.Raft.Transport;

/// <summary>
/// Sends and receives the bytes of one connection: a blocking socket, with TLS if the URL asks for it.
/// </summary>
/// <remarks>
/// Both directions block, and the synchronous methods of SslStream do all their work on the calling thread, so the
/// thread pool is never needed (rule N1). One thread at a time uses the wire. To end that thread's wait, another thread
/// closes the socket.
/// </remarks>
internal sealed class ChannelWire(Socket socket, SslStream? tls, SocketStream? inner) : IDisposable
{
    private IDisposable? trust;

    /// <summary>The socket. It belongs to the wire's owner, so <see cref="Dispose"/> does not close it.</summary>
    public Socket Socket { get; } = socket;

    /// <summary>
    /// The certificate that the other side has shown and that was accepted, or null if none was requested.
    /// </summary>
    public X509Certificate2? Certificate { get; private init; }

    public bool IsSecure => tls is not null;

    public static ChannelWire Cleartext(Socket socket) => new(socket, null, null);

    public static ChannelWire Secured(
        Socket socket,
        SslStream tls,
        SocketStream inner,
        X509Certificate2? certificate
    ) => new(socket, tls, inner) { Certificate = certificate };

    /// <summary>
    /// Arranges for the connection to end if the other side's certificate authority is removed from the trusted files.
    /// Returns this wire.
    /// </summary>
    public ChannelWire WhileTrusted(TlsFiles files, TlsCheck check)
    {
        trust = files.Connections.Add(check, HangUp, static run =>
            new Thread(() => run()) { IsBackground = true, Name = "loom trust" }.UnsafeStart()
        );
        return this;
    }

    /// <summary>Replaces the deadline of the handshake with the timeouts of an established connection.</summary>
    /// <param name="sendLimit">The max time of one write, in nanoseconds.</param>
    /// <param name="silence">The time after which the connection ends if its packets are not acknowledged, in
    /// nanoseconds.</param>
    public void EndHandshake(long sendLimit, long silence)
    {
        if (inner is not null)
        {
            inner.Deadline = 0;
        }
        Socket.SendTimeout = (int)(sendLimit / 1_000_000);
        SilentSockets.EndAfter(Socket, silence);
    }

    /// <summary>
    /// Waits for bytes, and returns how many were read. It returns 0 if the other side has closed the connection.
    /// </summary>
    /// <exception cref="SocketException">The connection is broken, or was silent for longer than the socket's
    /// limit.</exception>
    /// <exception cref="IOException">TLS failed: the connection ended without a closing alert, or the bytes are not the
    /// peer's.</exception>
    public int Receive(Span<byte> buffer)
    {
        if (tls is null)
        {
            return Socket.Receive(buffer);
        }
        try
        {
            return tls.Read(buffer);
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            throw Translated(e);
        }
    }

    /// <summary>Sends all of the bytes, and blocks until the system has accepted them.</summary>
    /// <exception cref="SocketException">The connection is broken, or the peer accepted no bytes within the socket's
    /// limit.</exception>
    /// <exception cref="IOException">TLS failed.</exception>
    public void Send(ReadOnlySpan<byte> bytes)
    {
        if (tls is null)
        {
            while (bytes.Length > 0)
            {
                bytes = bytes[Socket.Send(bytes)..];
            }
            return;
        }
        try
        {
            tls.Write(bytes);
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            throw Translated(e);
        }
    }

    /// <summary>
    /// Switches an established connection to a non-blocking stream. The owner must no longer call <see cref="Receive"/>
    /// and <see cref="Send"/>, but use the returned TLS stream, or <paramref name="stream"/> itself if the result is
    /// null.
    /// </summary>
    public SslStream? SwitchTo(PolledStream stream)
    {
        if (inner is not null)
        {
            inner.Polled = stream;
        }
        return tls;
    }

    /// <summary>
    /// Stops watching whether the other side is still trusted. An owner that closes the socket without disposing the
    /// wire calls it, from any thread.
    /// </summary>
    public void ForgetTrust() => trust?.Dispose();

    public void Dispose()
    {
        ForgetTrust();
        tls?.Dispose();
    }

    private void HangUp()
    {
        try
        {
            Socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection has already ended.
        }
    }

    /// <summary>
    /// Unwraps an exception of SslStream, whose own message only says "see inner exception". Returns the socket's error
    /// if there is one, and otherwise an error with the innermost message.
    /// </summary>
    private static Exception Translated(Exception e)
    {
        Exception inner = e;
        while (inner is not SocketException && inner.InnerException is { } deeper)
        {
            inner = deeper;
        }
        return inner switch
        {
            SocketException socket => new SocketException(socket.ErrorCode),
            ObjectDisposedException => new SocketException((int)SocketError.OperationAborted),
            _ => new IOException($"TLS: {inner.Message}", e),
        };
    }
}
