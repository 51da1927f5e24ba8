using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Loom.Platform.Tls;

namespace Loom.Raft.Transport;

/// <summary>Says that a TLS handshake failed for a reason that an operator can fix. The message says how.</summary>
internal sealed class PeerTlsException(string message) : IOException(message);

/// <summary>Sets up TLS on the connections between members (rules N1 and N2).</summary>
/// <remarks>
/// Both ends show certificates, and a caller's certificate must match the member that its hello names. The handshake
/// runs on the connection's own thread, under one deadline. A member that speaks cleartext to a TLS port, or the
/// reverse, gets an error that says so.
/// </remarks>
internal static class PeerTls
{
    private const byte HandshakeRecord = 0x16;
    private const byte AlertRecord = 0x15;

    /// <summary>
    /// A fatal TLS alert, "protocol version". A TLS port sends it to a cleartext caller, which recognizes the port by
    /// it.
    /// </summary>
    private static ReadOnlySpan<byte> Alert => [AlertRecord, 3, 3, 0, 2, 2, 70];

    /// <summary>
    /// Performs the accepting side's TLS handshake, or accepts cleartext if <paramref name="files"/> is null.
    /// </summary>
    /// <exception cref="PeerTlsException">The other side is configured wrongly.</exception>
    /// <exception cref="IOException">The caller sent something other than a handshake.</exception>
    /// <exception cref="SocketException">The connection is broken or silent.</exception>
    public static ChannelWire Accept(Socket socket, TlsFiles? files, long deadline, Func<long> now)
    {
        int first = Peek(socket, deadline, now);
        if (files is null)
        {
            if (first != HandshakeRecord)
            {
                return ChannelWire.Cleartext(socket);
            }
            // Send the magic bytes of a hello. The TLS caller finds them in place of a response, and can tell that this
            // port is cleartext.
            Farewell(socket, ChannelHandshake.Magic, deadline, now);
            throw new PeerTlsException(
                "it speaks TLS, and this port does not: its list of members has https:// where ours has http://"
            );
        }
        if (first != HandshakeRecord)
        {
            Farewell(socket, Alert, deadline, now);
            if (first == ChannelHandshake.Magic[0])
            {
                throw new PeerTlsException(
                    "it speaks cleartext, and this port speaks TLS: its list of members has http:// where ours has https://"
                );
            }
            throw new WireException("not a TLS handshake");
        }
        TlsCheck check = new();
        return Shake(socket, deadline, now, check, tls => tls.AuthenticateAsServer(files.ForServer(check)))
            .WhileTrusted(files, check);
    }

    /// <summary>Performs the dialling side's TLS handshake, or returns a cleartext wire for an http address.</summary>
    /// <exception cref="PeerTlsException">One of the two sides is configured wrongly.</exception>
    /// <exception cref="IOException">The handshake failed.</exception>
    /// <exception cref="SocketException">The connection is broken or silent.</exception>
    public static ChannelWire Dial(Socket socket, PeerAddress address, TlsFiles? files, long deadline, Func<long> now)
    {
        if (!address.IsSecure)
        {
            return ChannelWire.Cleartext(socket);
        }
        if (files is null)
        {
            throw new PeerTlsException(
                $"{address} asks for TLS, and this member has no certificate for members: give it one (--peer-cert-file and --peer-key-file, LoomOptions.PeerTls), or write http://"
            );
        }
        TlsCheck check = new();
        return Shake(socket, deadline, now, check, tls =>
                tls.AuthenticateAsClient(files.ForClient(address.Host, check))
            )
            .WhileTrusted(files, check);
    }

    /// <summary>Checks that the caller's certificate is valid for the member that its hello names (rule N2).</summary>
    /// <param name="wire">The connection, after its TLS handshake.</param>
    /// <param name="name">The name that the caller claims.</param>
    /// <param name="urls">The URLs at which that member is reached.</param>
    /// <returns>The reason for a refusal, or null if the certificate matches or none was requested.</returns>
    public static string? Disagreement(ChannelWire wire, string name, IReadOnlyList<string> urls)
    {
        if (wire.Certificate is not { } certificate)
        {
            return null;
        }
        return urls.Any(url => certificate.MatchesHostname(PeerAddress.Parse(url).Host))
            ? null
            : $"the certificate of {name} ({certificate.Subject}) is not good for where that member is ({string.Join(", ", urls)}): give it one whose subject alternative names hold the host. If {name} has moved, tell the cluster first: loom member update {name} --peer-urls URL";
    }

    /// <summary>
    /// Returns whether the bytes start a TLS record, which is what a member gets if it dials a TLS port in cleartext.
    /// </summary>
    public static bool IsRecord(ReadOnlySpan<byte> bytes) => bytes is [AlertRecord or HandshakeRecord, 3, ..];

    /// <summary>
    /// Runs a TLS handshake. The deadline stays in force until the hellos are exchanged
    /// (<see cref="ChannelWire.EndHandshake"/>), because a caller can also send a TLS record byte by byte.
    /// </summary>
    /// <exception cref="PeerTlsException">The handshake failed. Unexpected errors become this one too, because a
    /// stranger's certificate can break the code that examines it, and that must not stop this member.</exception>
    internal static ChannelWire Shake(
        Socket socket,
        long deadline,
        Func<long> now,
        TlsCheck check,
        Action<SslStream> authenticate
    )
    {
        SocketStream stream = new(socket, now) { Deadline = deadline };
        SslStream tls = new(stream);
        try
        {
            authenticate(tls);
            return ChannelWire.Secured(socket, tls, stream, check.Certificate);
        }
        catch (Exception e)
        {
            tls.Dispose();
            if (e is SocketException or PeerTlsException or WireException or ObjectDisposedException)
            {
                throw;
            }
            if (check.Refusal is { } refusal)
            {
                throw new PeerTlsException(refusal);
            }
            if (stream.FirstByte == ChannelHandshake.Magic[0])
            {
                throw new PeerTlsException(
                    "it speaks cleartext, and its URL here is https://: write http:// on every member, or give it an https:// URL and a certificate (--peer-cert-file and --peer-key-file, LoomOptions.PeerTls)"
                );
            }
            Exception inner = e;
            while (inner.InnerException is { } deeper)
            {
                inner = deeper;
            }
            if (inner is SocketException or WireException)
            {
                throw inner;
            }
            throw new PeerTlsException(
                e is AuthenticationException or IOException
                    ? $"the TLS handshake failed: {inner.Message}"
                    : $"the TLS handshake failed with {inner.GetType().Name}: {inner.Message}"
            );
        }
    }

    /// <summary>
    /// Sends some last bytes to a caller, and then reads all that the caller has sent. A socket that is closed with
    /// unread bytes resets the connection, and the last bytes would be lost.
    /// </summary>
    private static void Farewell(Socket socket, ReadOnlySpan<byte> word, long deadline, Func<long> now)
    {
        _ = socket.Send(word);
        socket.Shutdown(SocketShutdown.Send);
        Span<byte> unread = stackalloc byte[1024];
        while (now() < deadline && socket.Receive(unread) > 0) { }
    }

    /// <summary>Returns the first byte of the connection without consuming it.</summary>
    private static int Peek(Socket socket, long deadline, Func<long> now)
    {
        long left = deadline - now();
        if (left <= 0)
        {
            throw new WireException("the handshake took too long");
        }
        socket.ReceiveTimeout = (int)Math.Max(1, left / 1_000_000);
        Span<byte> first = stackalloc byte[1];
        return socket.Receive(first, SocketFlags.Peek) == 0
            ? throw new WireException("closed during the handshake")
            : first[0];
    }
}
