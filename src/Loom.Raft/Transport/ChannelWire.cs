using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Loom.Platform.Tls;

namespace Loom.Raft.Transport;

/// <summary>
/// The bytes of a channel: a blocking socket, with TLS on it where the URL says so. Both directions block (N1):
/// SslStream's synchronous half does all its work on the calling thread.
/// One thread at a time uses it. To end that thread's wait, another thread hangs the socket up.
/// </summary>
internal sealed class ChannelWire(Socket socket, SslStream? tls, SocketStream? inner) : IDisposable
{
    private IDisposable? trust;

    /// <summary>Its owner's: not closed from here.</summary>
    public Socket Socket { get; } = socket;

    /// <summary>What the other side showed and was found good; null: nothing was asked for.</summary>
    public X509Certificate2? Certificate { get; private init; }

    public bool IsSecure => tls is not null;

    public static ChannelWire Cleartext(Socket socket) => new(socket, null, null);

    public static ChannelWire Secured(
        Socket socket,
        SslStream tls,
        SocketStream inner,
        X509Certificate2? certificate
    ) => new(socket, tls, inner) { Certificate = certificate };

    /// <summary>The socket is hung up when the other side's CA is taken out of the files.</summary>
    public ChannelWire WhileTrusted(TlsFiles files, TlsCheck check)
    {
        trust = files.Connections.Add(check, HangUp, static run =>
            new Thread(() => run()) { IsBackground = true, Name = "loom trust" }.UnsafeStart()
        );
        return this;
    }

    /// <summary>The hellos are exchanged: from now on the socket's own limits count.</summary>
    /// <param name="sendLimit">ns that one write may take.</param>
    /// <param name="silence">ns after which a connection whose packets are not acknowledged ends.</param>
    public void EndHandshake(long sendLimit, long silence)
    {
        if (inner is not null)
        {
            inner.Deadline = 0;
        }
        Socket.SendTimeout = (int)(sendLimit / 1_000_000);
        SilentSockets.EndAfter(Socket, silence);
    }

    /// <summary>What there is; 0: the other side has ended.</summary>
    /// <exception cref="SocketException">Broken, or silent for longer than the socket's limit.</exception>
    /// <exception cref="IOException">TLS broke: the end without a farewell, or bytes that are not the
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

    /// <summary>All of it.</summary>
    /// <exception cref="SocketException">Broken, or the peer took nothing for longer than the socket's
    /// limit.</exception>
    /// <exception cref="IOException">TLS broke.</exception>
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

    /// <summary>Behind the handshake. The owner calls Receive and Send no more, but uses TLS or the stream itself.</summary>
    public SslStream? SwitchTo(PolledStream stream)
    {
        if (inner is not null)
        {
            inner.Polled = stream;
        }
        return tls;
    }

    /// <summary>For an owner that ends the socket without disposing of the wire. Any thread.</summary>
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
            // It has ended already.
        }
    }

    /// <summary>
    /// The socket's own trouble under SslStream's coat, or the last of its words: it says "see inner exception".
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
