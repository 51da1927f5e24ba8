using System.Net.Sockets;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Raft.Observers;
using Loom.Raft.Transport;

namespace Loom.Store.Tests.Observers;

/// <summary>An observer that a test steers frame by frame. It reads only when the test does.</summary>
internal sealed class RawObserver : IDisposable
{
    private const long Minute = 60_000_000_000;

    private readonly Socket socket = new(SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 4096 };

    /// <param name="source">It must have accepted the hello when this returns.</param>
    /// <param name="after">The last entry that it claims to have.</param>
    /// <param name="largestWrite">What it claims to accept, in bytes.</param>
    public RawObserver(Member source, long after, int largestWrite)
    {
        socket.Connect(PeerAddress.Parse(source.PeerUrls[0]).Resolve()[0]);
        ChannelWire wire = ChannelWire.Cleartext(socket);
        PeerHello hello = PeerHello.Untold(ChannelKind.Observer) with
        {
            TokenHash = InitialConfiguration.TokenHash(new LoomOptions().ClusterToken),
            From = new MemberId(7),
            Build = PeerBuild.Own,
        };
        HelloResponse response = ChannelHandshake.SendHello(wire, hello, Minute, static () => 0);
        Connection = new BulkConnection(wire, source.Id, Minute);
        if (response.Verdict != HelloVerdict.Accepted)
        {
            Dispose();
            throw new IOException(response.Reason);
        }

        FeedCodec.Encode(
            Connection.Begin(),
            new Subscription(after, largestWrite, default, default, Lineage.Empty.Ancestry)
        );
        Connection.Send(FrameKind.Subscribe);
    }

    public BulkConnection Connection { get; }

    /// <summary>Sends bytes that need not be a whole frame.</summary>
    public void Send(ReadOnlySpan<byte> bytes) => socket.Send(bytes);

    public void Ping()
    {
        _ = Connection.Begin();
        Connection.Send(FrameKind.Ping);
    }

    /// <summary>Reads until the source hangs up. Only a source that never does so makes it wait for long.</summary>
    public bool IsHungUp()
    {
        try
        {
            for (long end = Environment.TickCount64 + 60_000; Environment.TickCount64 < end; )
            {
                _ = Connection.Receive(int.MaxValue);
                Ping();
            }

            return false;
        }
        catch (Exception e) when (e is IOException or SocketException { SocketErrorCode: not SocketError.TimedOut })
        {
            return true;
        }
    }

    public void Dispose() => socket.Dispose();
}
