using System.Net;
using System.Net.Sockets;
using Loom.Platform.Tls;
using Loom.Raft.Diagnostics;
using Loom.Raft.Platform;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Transport;

/// <summary>
/// Accepts connections on the peer port. Each connection gets a thread, which performs the handshake and then becomes
/// the channel's receiving thread.
/// </summary>
/// <remarks>
/// Connections without a valid hello are few and short-lived, so a port scan disturbs no member (rule N2). If their
/// number exceeds <see cref="ChannelSettings.MaxPendingHandshakes"/>, the address that has most of them loses one.
/// </remarks>
internal sealed class PeerListener : IDisposable
{
    private readonly Socket listener;
    private readonly TlsFiles? tls;
    private readonly MemberId self;
    private readonly TransportContext context;
    private readonly Func<MemberId, Peer?> find;
    private readonly UnfinishedHandshakes<Socket> pending;
    private readonly Queue<string> lastComplaints = new();

    /// <summary>
    /// The logger for refused callers. It has its own rate limit, so a stranger who floods it cannot hide the lines
    /// about members.
    /// </summary>
    private readonly BoundedLog strangers;
    private readonly Signal pause = new();
    private readonly Thread thread;
    private volatile bool stopping;

    public PeerListener(PeerAddress address, MemberId self, TransportContext context, Func<MemberId, Peer?> find)
    {
        this.self = self;
        this.context = context;
        this.find = find;
        strangers = new BoundedLog(context.Log, context.Now, burst: 8, pause: 10_000_000_000);
        pending = new UnfinishedHandshakes<Socket>(context.Settings.MaxPendingHandshakes);
        tls = !address.IsSecure
            ? null
            : context.Tls
                ?? throw RaftException.CannotOpen(
                    $"{address} asks for TLS, and this member has no certificate for members: give it one (--peer-cert-file and --peer-key-file, LoomOptions.PeerTls), or write http://."
                );
        listener = address.Listen(backlog: 128);
        if (OpenPort.Warning(address, ((IPEndPoint)listener.LocalEndPoint!).Address, tls?.Options) is { } warning)
        {
            if (!context.TrustedNetwork)
            {
                listener.Dispose();
                throw OpenPort.Refusal(address);
            }
            context.Log.LogWarning(RaftEvents.ListenWarning, "{Warning}", warning);
            OpenUrl = address.ToString();
        }
        thread = context.NewThread("loom accept", Accept);
    }

    /// <summary>The URL of this port if other machines can reach it without a certificate, and otherwise null.</summary>
    public string? OpenUrl { get; }

    public void Start() => thread.Start();

    public void Dispose()
    {
        stopping = true;
        pause.Set();
        listener.Dispose();
        foreach (Socket socket in pending.ToArray())
        {
            socket.Dispose();
        }
    }

    private void Accept()
    {
        while (!stopping)
        {
            try
            {
                Socket accepted = listener.Accept();
                LinkedListNode<UnfinishedHandshakes<Socket>.Entry> node = pending.Add(
                    accepted,
                    AddressOf(accepted),
                    out Socket? evicted
                );
                evicted?.Dispose();
                context.NewThread("loom peer", () => Serve(node)).Start();
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                if (stopping)
                {
                    return;
                }
                // The process is out of descriptors, or the connection ended before it was accepted. Keep listening,
                // but pause so that this is no busy loop.
                strangers.LogWarning(
                    RaftEvents.AcceptFailed,
                    "Accepting a member's connection failed: {Error}",
                    e.Message
                );
                _ = pause.Wait(100_000_000);
            }
        }
    }

    private void Serve(LinkedListNode<UnfinishedHandshakes<Socket>.Entry> node)
    {
        Socket socket = node.Value.Connection;
        ChannelWire? wire = null;
        bool isHandedOver = false;
        bool onlyReads = true;
        try
        {
            if (Admit(node, ref wire) is not var (peer, hello))
            {
                return;
            }
            ChannelKind channel = hello.Channel;
            if (peer is null && channel == ChannelKind.ObserverRpc)
            {
                using BulkConnection connection = new(wire!, hello.From, context.Settings.HandshakeLimit);
                context.Events.Observers!.Respond(connection);
            }
            else if (peer is null)
            {
                isHandedOver = context.Events.Observers!.TryServe(wire!, hello);
            }
            else if (channel is ChannelKind.Bulk or ChannelKind.Rpc)
            {
                ServeBulk(wire!, peer, channel);
            }
            else
            {
                onlyReads = false;
                Receive(wire!, peer, channel);
            }
        }
        catch (Exception e) when (e is SocketException || (e is ObjectDisposedException && socket.SafeHandle.IsClosed))
        {
            // Another thread may close the socket at any moment, as when the peer's next connection replaces this one.
            context.Log.LogDebug(
                RaftEvents.ConnectionEnded,
                "A connection to the peer port ended: {Reason}",
                e.Message
            );
        }
        catch (Exception e) when (onlyReads)
        {
            // Serving a snapshot, a request or an observer changes nothing in this member, so it can go on.
            strangers.LogError(
                RaftEvents.ServingFailed,
                e,
                "Serving {Caller} failed, and its connection was closed",
                node.Value.From
            );
        }
        finally
        {
            _ = pending.Remove(node);
            if (!isHandedOver)
            {
                socket.Dispose();
                wire?.Dispose();
            }
        }
    }

    /// <summary>
    /// Performs the handshake with a caller that has connected to the peer port. Whatever a stranger's bytes cause here
    /// ends only that stranger's connection.
    /// </summary>
    /// <returns>
    /// The peer and its hello, or null if the connection was refused or the peer is unknown. For an observer, the peer
    /// is null.
    /// </returns>
    private (Peer?, PeerHello)? Admit(LinkedListNode<UnfinishedHandshakes<Socket>.Entry> node, ref ChannelWire? wire)
    {
        Socket socket = node.Value.Connection;
        try
        {
            socket.NoDelay = true;
            socket.SendTimeout = (int)(context.Settings.HandshakeLimit / 1_000_000);
            long deadline = context.Now() + context.Settings.HandshakeLimit;
            wire = PeerTls.Accept(socket, tls, deadline, context.Now);
            return Greet(wire, node, deadline);
        }
        catch (PeerTlsException e)
        {
            Complain($"a caller at {node.Value.From}: {e.Message}");
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
        {
            context.Log.LogDebug(
                RaftEvents.ConnectionEnded,
                "A connection to the peer port ended: {Reason}",
                e.Message
            );
        }
        catch (Exception e)
        {
            Complain($"an unknown caller: the handshake failed with {e.GetType().Name}: {e.Message}");
        }
        return null;
    }

    private (Peer?, PeerHello)? Greet(
        ChannelWire wire,
        LinkedListNode<UnfinishedHandshakes<Socket>.Entry> node,
        long deadline
    )
    {
        PeerHello hello = ChannelHandshake.Receive(wire, deadline, context.Now) with
        {
            IsCertified = wire.Certificate is not null,
            RemoteAddress = $"{node.Value.From}",
        };
        if (hello.Channel is ChannelKind.Observer or ChannelKind.ObserverRpc)
        {
            return GreetObserver(wire, hello) && pending.Remove(node) ? (null, hello) : null;
        }
        // Check the certificate before the gate learns anything from the hello.
        if (PeerTls.Disagreement(wire, hello.Name, Whereabouts(hello)) is { } trouble)
        {
            ChannelHandshake.Respond(
                wire,
                new HelloResponse(HelloVerdict.WrongMember, trouble, PeerHello.Untold(hello.Channel))
            );
            Complain($"{hello.Name} ({hello.From}): {trouble}");
            return null;
        }
        bool news = false;
        HelloResponse response = Enum.IsDefined(hello.Channel)
            ? context.Gate.Validate(hello, out news)
            : new HelloResponse(
                HelloVerdict.Unavailable,
                $"channel {(byte)hello.Channel} is not known here",
                PeerHello.Untold(hello.Channel)
            );
        Peer? peer = find(hello.From);
        if (response.Verdict == HelloVerdict.Accepted && (peer is null || stopping))
        {
            response = response with
            {
                Verdict = HelloVerdict.Unavailable,
                Reason = "this member is closing or does not know the caller yet",
            };
        }
        ChannelHandshake.Respond(wire, response);
        if (news)
        {
            peer?.DialNow();
        }
        if (response.Verdict is HelloVerdict.Forming or HelloVerdict.Token)
        {
            return null;
        }
        if (response.Verdict != HelloVerdict.Accepted)
        {
            if (!response.IsTold)
            {
                Complain($"{hello.Name} ({hello.From}): {response.Reason}");
            }
            return null;
        }
        // A bulk channel gets a longer limit. The receiver of a snapshot may stop reading for a while because its disk
        // is slow, and its socket buffer is then full.
        wire.EndHandshake(
            context.Settings.HandshakeLimit,
            hello.Channel is ChannelKind.Bulk or ChannelKind.Rpc
                ? context.Settings.BulkSilenceLimit
                : context.Settings.SilenceLimit
        );
        _ = pending.Remove(node);
        return (peer!, hello);
    }

    private bool GreetObserver(ChannelWire wire, PeerHello hello)
    {
        HelloResponse response = context.Events.Observers?.Admit(hello, wire.Certificate)
            ?? new(HelloVerdict.Unavailable, "it feeds no observers", PeerHello.Untold(hello.Channel));
        ChannelHandshake.Respond(wire, response);
        if (response.Verdict != HelloVerdict.Accepted)
        {
            Complain($"the observer {hello.Name}: {response.Reason}");
            return false;
        }
        wire.EndHandshake(context.Settings.HandshakeLimit, context.Settings.BulkSilenceLimit);
        return true;
    }

    /// <summary>
    /// Returns the URLs for whose hosts the caller's certificate must be valid (rule N2). A new id under a member's
    /// name would replace that member (rule E1). So its certificate must match the member's configured URLs, and not
    /// those that the caller claims.
    /// </summary>
    private IReadOnlyList<string> Whereabouts(PeerHello hello)
    {
        if (find(hello.From) is { } peer)
        {
            return [.. peer.Target.AllUrls];
        }
        IReadOnlyList<string> configured = context.Gate.UrlsOf(hello.Name);
        return configured.Count > 0 ? configured : hello.PeerUrls;
    }

    private void Receive(ChannelWire wire, Peer peer, ChannelKind channel)
    {
        Socket socket = wire.Socket;
        peer.AttachIncoming(channel, socket);
        try
        {
            new ChannelReceiver(wire, peer, channel, self, context.Settings).Run();
        }
        catch (WireException e)
        {
            context.Log.LogError(
                RaftEvents.BadMessage,
                "Member {Peer} sent what no member sends ({Error}); its connection was closed",
                peer.Target.Title,
                e.Message
            );
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
        {
            context.Log.LogDebug(
                RaftEvents.ChannelEnded,
                "The {Channel} channel from {Peer} ended: {Error}",
                channel,
                peer.Target.Title,
                e.Message
            );
        }
        finally
        {
            peer.DetachIncoming(channel, socket);
        }
    }

    /// <summary>
    /// Lends this thread to the transport's owner, which sends a snapshot or serves requests on it for as long as that
    /// takes (rule N1).
    /// </summary>
    private void ServeBulk(ChannelWire wire, Peer peer, ChannelKind channel)
    {
        Socket socket = wire.Socket;
        peer.AttachBulk(channel, socket);
        try
        {
            using BulkConnection connection = new(wire, peer.Target.Id, context.Settings.BulkSilenceLimit);
            if (channel == ChannelKind.Bulk)
            {
                context.Events.Serve(connection);
            }
            else
            {
                context.Events.Respond(connection);
            }
        }
        finally
        {
            peer.DetachBulk(socket);
        }
    }

    /// <summary>
    /// Logs a refusal, unless the same one was logged recently, because a refused member retries twice a second. A
    /// stranger can vary the text at will, so the lines are rate-limited too.
    /// </summary>
    private void Complain(string complaint)
    {
        lock (lastComplaints)
        {
            if (lastComplaints.Contains(complaint))
            {
                return;
            }
            if (lastComplaints.Count == 8)
            {
                _ = lastComplaints.Dequeue();
            }
            lastComplaints.Enqueue(complaint);
        }
        strangers.LogWarning(RaftEvents.ConnectionRefused, "Refused a connection of {Complaint}", complaint);
    }

    private static IPAddress? AddressOf(Socket accepted)
    {
        try
        {
            return (accepted.RemoteEndPoint as IPEndPoint)?.Address;
        }
        catch (SocketException)
        {
            // The connection has already ended. Its handshake will notice that.
            return null;
        }
    }
}
