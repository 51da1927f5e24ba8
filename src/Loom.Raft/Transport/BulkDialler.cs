using System.Net.Sockets;

namespace Loom.Raft.Transport;

/// <summary>
/// Opens connections to peers for a snapshot (rule S4) or for requests, one at a time. Another thread can abort the
/// connection while it is being made or used.
/// </summary>
internal sealed class BulkDialler(TransportContext context, Func<MemberId, Peer?> find, ChannelKind channel)
{
    private readonly object gate = new();
    private Socket? current;
    private bool closed;

    /// <summary>Connects to a peer and performs the handshake, on the caller's thread.</summary>
    /// <exception cref="IOException">The peer is not known, or one side refuses the other. The message says
    /// why.</exception>
    /// <exception cref="SocketException">The peer cannot be reached.</exception>
    public BulkConnection Dial(MemberId id)
    {
        Peer peer = find(id) ?? throw new WireException($"member {id} is not known here");
        ChannelSettings settings = context.Settings;
        (Socket socket, PeerAddress at) = PeerDial.Connect(peer.Urls, settings.ConnectLimit, Adopt);
        ChannelWire? wire = null;
        try
        {
            long deadline = context.Now() + settings.HandshakeLimit;
            wire = PeerTls.Dial(socket, at, context.Tls, deadline, context.Now);
            HelloResponse response = ChannelHandshake.SendHello(
                wire,
                context.Gate.Hello(id, channel),
                deadline,
                context.Now
            );
            HelloResponse outcome = context.Gate.OnResponse(id, response);
            if (outcome.Verdict != HelloVerdict.Accepted)
            {
                throw new WireException(
                    outcome.Verdict == HelloVerdict.Forming ? "it is not formed yet" : outcome.Reason
                );
            }
            wire.EndHandshake(settings.BulkSilenceLimit, settings.SilenceLimit);
            return new BulkConnection(wire, id, settings.BulkSilenceLimit);
        }
        catch
        {
            wire?.Dispose();
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Aborts the connection that is being made or was made last. Any thread may call it.</summary>
    public void HangUp()
    {
        lock (gate)
        {
            PeerDial.HangUp(current);
        }
    }

    /// <summary>Aborts the current connection, and refuses new ones.</summary>
    public void Close()
    {
        lock (gate)
        {
            closed = true;
        }
        HangUp();
    }

    private void Adopt(Socket dialling)
    {
        lock (gate)
        {
            ObjectDisposedException.ThrowIf(closed, this);
            current = dialling;
        }
    }
}
