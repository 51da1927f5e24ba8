using System.Net;
using System.Net.Sockets;
using Loom.Raft.Transport;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Transport;

/// <summary>
/// A network that drops packets must not keep a connection for longer than the channel's silence limit. What that is worth
/// is measured by tests/lab/cuts.py; here: every channel asks for it.
/// </summary>
[Platform("Linux")]
public sealed class SilentSocketsTests
{
    private static readonly MemberId East = new(1);
    private static readonly MemberId West = new(2);

    [Test]
    public void Every_connection_ends_when_the_other_side_acknowledges_nothing_for_the_silence_limit()
    {
        ChannelSettings settings = new() { SilenceLimit = 1_700_000_000 };
        string west = $"http://127.0.0.1:{FreePorts.Take()}";
        using PeerTransport transport = new(
            West,
            [new PeerTarget(East, "m1", "dc", [$"http://127.0.0.1:{FreePorts.Take()}"])],
            [west],
            new Dictionary<string, TimeSpan>(),
            2,
            ChannelTests.Context(new ChannelEvents(), settings, West)
        );
        using Peer peer = new(
            new PeerTarget(West, "m2", "dc", [west]),
            ChannelTests.Context(new ChannelEvents(), settings, East),
            TimeSpan.Zero,
            1
        );
        transport.Start();
        peer.Start();
        foreach (ChannelKind channel in new[] { ChannelKind.Control, ChannelKind.Forward })
        {
            Assert.That(
                () => peer.Channel(channel).Current is { } socket ? LimitOf(socket) : null,
                Is.EqualTo(1700).After(60_000, 2),
                $"{channel}"
            );
        }
    }

    /// <summary>
    /// Method: a port whose queue of connections is full answers nothing, like a network that drops packets. Then the
    /// peer dials us, so it can be reached: the attempt that waits is not worth waiting for.
    /// </summary>
    [Test]
    public void An_attempt_that_waits_for_a_lost_packet_begins_anew_when_the_peer_dials()
    {
        using Socket full = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        full.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        full.Listen(0);
        using Socket only = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        only.Connect(full.LocalEndPoint!);
        CountedUrls urls = new($"http://{full.LocalEndPoint}");
        using Peer peer = new(
            new PeerTarget(West, "m2", "dc", urls),
            ChannelTests.Context(new ChannelEvents(), new ChannelSettings { ConnectLimit = 600_000_000_000 }, East),
            TimeSpan.Zero,
            1
        );
        peer.Channel(ChannelKind.Control).Start();
        Assert.That(() => urls.Dials, Is.EqualTo(1).After(60_000, 2));
        Assert.That(DialAnew, Is.GreaterThan(1).After(60_000, 50));

        // The first call may come before the attempt has begun to wait.
        int DialAnew()
        {
            peer.Channel(ChannelKind.Control).DialNow();
            return urls.Dials;
        }
    }

    private static int? LimitOf(Socket socket)
    {
        const int Tcp = 6,
            UserTimeout = 18;
        Span<byte> limit = stackalloc byte[sizeof(int)];
        _ = socket.GetRawSocketOption(Tcp, UserTimeout, limit);
        return BitConverter.ToInt32(limit);
    }

    private sealed class CountedUrls(string url) : IReadOnlyList<string>
    {
        private int dials;

        public int Dials => dials;

        public int Count => 1;

        public string this[int index] => url;

        public IEnumerator<string> GetEnumerator()
        {
            _ = Interlocked.Increment(ref dials);
            yield return url;
        }

        System.Collections.IEnumerator System.Collections.IEnumerable.GetEnumerator() => GetEnumerator();
    }
}
