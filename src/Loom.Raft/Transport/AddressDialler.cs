using System.Net;
using System.Net.Sockets;
using Loom.Platform.Tls;

namespace Loom.Raft.Transport;

/// <summary>
/// Connects to single addresses for a caller that is not a member. Any thread may use it, and each wait has a timeout.
/// </summary>
internal sealed class AddressDialler(ChannelSettings channels, TlsFiles? tls, Func<long> now)
{
    private const int MostResolving = 8;

    private readonly List<Socket> dialling = [];
    private volatile bool isClosed;
    private int resolving;

    /// <summary>
    /// Resolves a host name on a thread of its own, so that a resolver that hangs does not delay the next address.
    /// </summary>
    /// <exception cref="IOException">The name could not be resolved in time.</exception>
    public IPEndPoint[] Resolve(PeerAddress address)
    {
        if (IPAddress.TryParse(address.Host, out _))
        {
            return address.Resolve();
        }

        if (Volatile.Read(ref resolving) >= MostResolving)
        {
            throw new IOException("the resolver of names does not respond");
        }

        IPEndPoint[]? found = null;
        string problem = "its name was not resolved in time";
        Thread thread = new(Connect) { IsBackground = true, Name = "loom resolve" };
        _ = Interlocked.Increment(ref resolving);
        thread.UnsafeStart();
        for (long until = now() + (2 * channels.HandshakeLimit); !thread.Join(50) && !isClosed && now() < until; ) { }

        return found ?? throw new IOException(problem);

        void Connect()
        {
            try
            {
                found = address.Resolve();
            }
            catch (Exception e)
            {
                problem = e.Message;
            }

            _ = Interlocked.Decrement(ref resolving);
        }
    }

    /// <summary>
    /// Connects, performs the handshake, and calls <paramref name="then"/> with the connection. If that throws, the
    /// connection is closed.
    /// </summary>
    public T Greet<T>(PeerAddress address, IPEndPoint at, PeerHello hello, Func<BulkConnection, HelloResponse, T> then)
    {
        Socket? socket = null;
        ChannelWire? wire = null;
        try
        {
            _ = PeerDial.Connect([$"http://{at}"], channels.ConnectLimit, made => Adopt(socket = made));
            long deadline = now() + channels.HandshakeLimit;
            wire = PeerTls.Dial(socket!, address, tls, deadline, now);
            HelloResponse response = ChannelHandshake.SendHello(wire, hello, deadline, now);
            wire.EndHandshake(channels.HandshakeLimit, channels.BulkSilenceLimit);
            return then(new BulkConnection(wire, response.Self.From, channels.HandshakeLimit), response);
        }
        catch
        {
            wire?.Dispose();
            socket?.Dispose();
            throw;
        }
        finally
        {
            lock (dialling)
            {
                _ = dialling.Remove(socket!);
            }
        }
    }

    /// <summary>Aborts the connections that are being made, and refuses new ones.</summary>
    public void Close()
    {
        lock (dialling)
        {
            isClosed = true;
            dialling.ForEach(PeerDial.HangUp);
        }
    }

    private void Adopt(Socket socket)
    {
        lock (dialling)
        {
            ObjectDisposedException.ThrowIf(isClosed, this);
            dialling.Add(socket);
        }
    }
}
