using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Loom.Platform;
using Loom.Raft.Consensus;
using Loom.Raft.Proposals;
using Loom.Raft.Transport;
using Loom.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using NUnit.Framework;

namespace Loom.Raft.Tests.Transport;

/// <summary>Two transports on loopback, with a gate that lets everyone in who knows the right id.</summary>
public sealed class ChannelTests
{
    private static readonly MemberId East = new(1);
    private static readonly MemberId West = new(2);

    [Test]
    public void A_connection_that_is_replaced_while_it_is_set_up_does_not_fail_the_member()
    {
        using Pair pair = new();
        using BlockingCollection<Thread> serving = [];
        TaskCompletionSource replaced = new();
        pair.WestEvents.OnServe = connection =>
        {
            serving.Add(Thread.CurrentThread);
            replaced.Task.Wait();
            connection.LimitSilence(1_000_000_000);
        };

        using BulkConnection first = pair.East.Bulk.Dial(West);
        Assert.That(serving.TryTake(out Thread? ofFirst, 60_000));
        using BulkConnection second = pair.East.Bulk.Dial(West);
        Assert.That(serving.TryTake(out Thread? ofSecond, 60_000));
        replaced.SetResult();

        Assert.That(ofFirst!.Join(60_000) && ofSecond!.Join(60_000));
        Assert.That(pair.WestEvents.Failure, Is.Null);
    }

    [Test]
    public void Messages_arrive_in_order_and_a_long_append_lets_heartbeats_pass()
    {
        using Pair pair = new();
        pair.WaitUntilUp();
        byte[] big = new byte[3 * 1024 * 1024];
        new Random(7).NextBytes(big);
        // Queued together while the sender is busy with the first: the heartbeats overtake the second append between
        // its chunks.
        pair.East.Send(Append(1, big));
        pair.East.Send(Append(2, big));
        for (int i = 0; i < 50; i++)
        {
            pair.East.Send(Heartbeat(i));
        }
        pair.East.Send(Append(3, new byte[10]));
        List<Message> got = pair.WestEvents.Take(53);
        Assert.That(got.OfType<AppendRequest>().Select(m => m.PreviousIndex), Is.EqualTo(new long[] { 1, 2, 3 }));
        Assert.That(got.OfType<Heartbeat>().Select(m => m.Commit), Is.EqualTo(Enumerable.Range(0, 50)));
        Assert.That(got[^1], Is.InstanceOf<AppendRequest>(), "heartbeats passed the appends");
        Assert.That(
            got.OfType<AppendRequest>().First(m => m.PreviousIndex == 1).Entries[0].Body.Span.SequenceEqual(big)
        );
        Assert.That(pair.WestEvents.HeardCount, Is.GreaterThan(80), "every chunk is a sign of life (P5)");
    }

    /// <summary>
    /// Method: the messages are small, so the caller writes them itself. They fill the socket's buffers while the other side
    /// reads nothing, and the rest is for the channel's thread.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public void What_the_socket_does_not_take_at_once_follows_in_order()
    {
        using Pair pair = new(new ChannelSettings { QueueBytes = 256 * 1024 * 1024, SilenceLimit = 60_000_000_000 });
        pair.WaitUntilUp();
        pair.WestEvents.Open.Reset();
        for (int i = 0; i < 2000; i++)
        {
            pair.East.Send([Append(i, new byte[12_000]), Heartbeat(i)]);
        }
        pair.WestEvents.Open.Set();
        List<Message> got = pair.WestEvents.Take(4000);
        Assert.That(got.OfType<AppendRequest>().Select(m => m.PreviousIndex), Is.EqualTo(Enumerable.Range(0, 2000)));
        Assert.That(got.OfType<Heartbeat>().Select(m => m.Commit), Is.EqualTo(Enumerable.Range(0, 2000)));
    }

    [Test]
    public void A_forwarded_proposal_travels_on_its_own_channel()
    {
        using Pair pair = new();
        pair.WaitUntilUp();
        pair.East.Send(new ForwardProposals(East, West, [new ProposalItem(9, EntryKind.Command, new byte[200_000])]));
        ForwardMessage got = pair.WestEvents.TakeForward();
        Assert.That(((ForwardProposals)got).Items[0].Body.Length, Is.EqualTo(200_000));
    }

    [Test]
    public void The_round_trip_is_known()
    {
        using Pair pair = new(new ChannelSettings { PingInterval = 20_000_000, SilenceLimit = 60_000_000_000 });
        pair.WaitUntilUp();
        Assert.That(() => pair.East.StatusOf(West).Rtt, Is.LessThan(50).After(60_000, 10));
        Assert.That(pair.East.StatusOf(West).Connected);
    }

    [Test]
    public void A_test_delay_holds_what_was_received_in_order()
    {
        using Pair pair = new(
            new ChannelSettings { PingInterval = 20_000_000, SilenceLimit = 60_000_000_000 },
            delayMilliseconds: 30
        );
        pair.WaitUntilUp();
        long start = MonotonicClock.Nanoseconds;
        for (int i = 0; i < 20; i++)
        {
            pair.East.Send(Heartbeat(i));
        }
        List<Message> got = pair.WestEvents.Take(20);
        Assert.That((MonotonicClock.Nanoseconds - start) / 1e6, Is.GreaterThan(29.9));
        Assert.That(got.Cast<Heartbeat>().Select(m => m.Commit), Is.EqualTo(Enumerable.Range(0, 20)));
        Assert.That(
            () => pair.East.StatusOf(West).Rtt,
            Is.GreaterThan(59).After(60_000, 10),
            "both directions are held"
        );
    }

    /// <summary>E2: the peer's sockets are gone. Silence would tell only after ten minutes.</summary>
    [Test]
    public void The_death_of_a_peer_is_reported_at_once()
    {
        using Pair pair = new(new ChannelSettings { SilenceLimit = 600_000_000_000 });
        pair.WaitUntilUp();
        pair.West.Dispose();
        Assert.That(pair.EastEvents.Disconnected.TryTake(out MemberId died, 60_000));
        Assert.That(died, Is.EqualTo(West));
    }

    [Test]
    public void A_peer_that_comes_back_is_connected_again()
    {
        using Pair pair = new();
        pair.WaitUntilUp();
        pair.West.Dispose();
        pair.RestartWest();
        pair.WaitUntilUp();
        pair.East.Send(Heartbeat(77));
        Assert.That(pair.WestEvents.Take(1).Cast<Heartbeat>().Single().Commit, Is.EqualTo(77));
    }

    /// <summary>N2: port scans, health checks, half-open connections and garbage disturb nobody.</summary>
    [Test]
    [Category(Tier.Slow)]
    public void Scanning_the_peer_port_disturbs_nobody()
    {
        using Pair pair = new(new ChannelSettings { HandshakeLimit = 500_000_000 });
        pair.WaitUntilUp();
        List<Socket> silent = [];
        for (int i = 0; i < 100; i++)
        {
            using (Socket scan = Connect(pair.WestPort)) { }
            if (i % 2 == 0)
            {
                silent.Add(Connect(pair.WestPort));
            }
            using Socket garbage = Connect(pair.WestPort);
            try
            {
                _ = garbage.Send(
                    i % 3 == 0 ? "GET / HTTP/1.1\r\n\r\n"u8 : [.. "LOOMPEER"u8, .. Enumerable.Repeat((byte)0xFF, 64)]
                );
            }
            catch (SocketException)
            {
                // Shed while the others' handshakes were pending.
            }
        }
        pair.East.Send(Heartbeat(5));
        Assert.That(pair.WestEvents.Take(1).Cast<Heartbeat>().Single().Commit, Is.EqualTo(5));
        Assert.That(pair.EastEvents.Disconnected.Count, Is.Zero);
        // Each silent connection is closed from the other side within the handshake limit.
        foreach (Socket socket in silent)
        {
            socket.ReceiveTimeout = 60_000;
            Assert.That(ReadsEnd(socket), "a silent connection stayed open");
            socket.Dispose();
        }
    }

    /// <summary>
    /// Goal: a stranger cannot fill the log, nor write lines of his own into it. Method: greetings of ever new long
    /// names, each refused.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public void Greetings_of_strangers_cost_few_short_lines()
    {
        LinesLog log = new();
        int port = FreePorts.Take();

        // There is room for one more line in a while. Here the clock stands still, however long the greetings take.
        long now = MonotonicClock.Nanoseconds;
        using PeerTransport west = new(
            West,
            [],
            [$"http://127.0.0.1:{port}"],
            new Dictionary<string, TimeSpan>(),
            1,
            Context(new ChannelEvents(), new ChannelSettings(), West) with
            {
                Log = log,
                Now = () => now,
            }
        );
        west.Start();
        for (int i = 0; i < 200; i++)
        {
            using Socket stranger = Connect(port);
            PeerHello hello = new OpenGate(East).Hello(new MemberId(77), ChannelKind.Control) with
            {
                Name = $"\u001b[2J\n{i}{new string('x', 4000)}",
            };
            HelloResponse response = ChannelHandshake.SendHello(
                ChannelWire.Cleartext(stranger),
                hello,
                MonotonicClock.Nanoseconds + 60_000_000_000,
                () => MonotonicClock.Nanoseconds
            );
            Assert.That(response.Verdict, Is.EqualTo(HelloVerdict.WrongMember));
        }
        string[] lines = log.Lines;
        Assert.That(lines, Has.Length.InRange(1, 10));
        Assert.That(lines.Sum(line => line.Length), Is.LessThan(12_000));
        Assert.That(lines.SelectMany(line => line).Where(char.IsControl), Is.Empty);
    }

    /// <summary>Whatever checking a stranger's hello leads to is the end of his connection, not of the member.</summary>
    [Test]
    public void A_handshake_that_fails_in_an_unforeseen_way_ends_its_connection_only()
    {
        using Pair pair = new();
        pair.WaitUntilUp();
        using (Socket stranger = Connect(pair.WestPort))
        {
            PeerHello hello = new OpenGate(East).Hello(West, ChannelKind.Control) with { Name = OpenGate.Poison };
            Assert.That(
                () =>
                    ChannelHandshake.SendHello(
                        ChannelWire.Cleartext(stranger),
                        hello,
                        MonotonicClock.Nanoseconds + 60_000_000_000,
                        () => MonotonicClock.Nanoseconds
                    ),
                Throws.InstanceOf<WireException>().With.Message.Contains("closed").And.Message.Contains("handshake")
            );
        }
        pair.East.Send(Heartbeat(6));
        Assert.That(pair.WestEvents.Take(1).Cast<Heartbeat>().Single().Commit, Is.EqualTo(6));
        Assert.That(pair.WestEvents.Failure, Is.Null);
    }

    [Test]
    public void Who_speaks_in_anothers_name_is_cut_off()
    {
        using Pair pair = new();
        pair.WaitUntilUp();
        pair.East.Send(Heartbeat(1) with { From = new MemberId(99) });
        pair.East.Send(Heartbeat(2));
        // The forged message closes the channel, and what is sent until then is lost; it comes up again by itself.
        Assert.That(Arrives, Is.True.After(60_000, 20));
        Assert.That(pair.WestEvents.Take(1)[0].From, Is.EqualTo(East));

        bool Arrives()
        {
            pair.East.Send(Heartbeat(3));
            return pair.WestEvents.Waiting > 0;
        }
    }

    [TestCase(true)]
    [TestCase(false)]
    public void An_empty_chunk_is_what_no_member_sends(bool isFirst)
    {
        using Socket listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        using Socket sending = Connect(((IPEndPoint)listener.LocalEndPoint!).Port);
        using Socket receiving = listener.Accept();
        ChannelEvents events = new();
        using Peer peer = new(
            new PeerTarget(East, "m1", "dc", []),
            Context(events, new ChannelSettings(), West),
            TimeSpan.Zero,
            1
        );
        byte[] header = [100, 0, 0, 0, (byte)FrameKind.Message];
        WireWriter writer = new();
        Write(writer, FrameKind.ChunkFirst, isFirst ? header : [.. header, 1]);
        if (!isFirst)
        {
            Write(writer, FrameKind.ChunkNext, []);
        }
        _ = sending.Send(writer.Written);
        sending.Shutdown(SocketShutdown.Send);
        Assert.That(
            () =>
                new ChannelReceiver(
                    ChannelWire.Cleartext(receiving),
                    peer,
                    ChannelKind.Control,
                    West,
                    new ChannelSettings()
                ).Run(),
            Throws.InstanceOf<WireException>().With.Message.Contains("empty chunk")
        );
        Assert.That(events.HeardCount, Is.EqualTo(isFirst ? 0 : 1));
    }

    [TestCase("ftp://a:1", "the scheme ftp is not known")]
    [TestCase("a:1", "http://host:port")]
    [TestCase("http://a", "port is missing")]
    [TestCase("http://a:1/x", "no path")]
    public void An_unusable_peer_url_says_what_to_write(string url, string says) =>
        Assert.That(
            () => PeerAddress.Parse(url),
            ErrorCode.IsThrown(RaftErrorCode.CannotOpen).And.Message.Contains(says)
        );

    [Test]
    public void A_port_in_use_is_refused_with_the_fix()
    {
        using Pair pair = new();
        Assert.That(
            () =>
                new PeerTransport(
                    West,
                    [],
                    [$"http://127.0.0.1:{pair.WestPort}"],
                    new Dictionary<string, TimeSpan>(),
                    1,
                    Context(new ChannelEvents(), new ChannelSettings(), West)
                ),
            ErrorCode.IsThrown(RaftErrorCode.CannotOpen).And.Message.Contains("--listen-peer-urls")
        );
    }

    private static void Write(WireWriter writer, FrameKind kind, ReadOnlySpan<byte> body)
    {
        int start = writer.Length;
        writer.Reserve(Frame.HeaderSize);
        writer.Bytes(body);
        Frame.Seal(writer.Patch(start), kind);
    }

    private static AppendRequest Append(long index, byte[] body) =>
        new(East, West, Term: 1)
        {
            PreviousIndex = index,
            Entries = [new Entry(index + 1, 1, EntryKind.Command, 0, body)],
        };

    private static Heartbeat Heartbeat(long commit) => new(East, West, Term: 1) { Commit = commit };

    private static Socket Connect(int port)
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Connect(IPAddress.Loopback, port);
        return socket;
    }

    private static bool ReadsEnd(Socket socket)
    {
        try
        {
            return socket.Receive(new byte[1]) == 0;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode != SocketError.TimedOut && e.SocketErrorCode != SocketError.WouldBlock;
        }
    }

    internal static Loom.Raft.Transport.TransportContext Context(
        ChannelEvents events,
        ChannelSettings settings,
        MemberId self
    ) =>
        new(
            settings,
            new OpenGate(self),
            events,
            static () => MonotonicClock.Nanoseconds,
            Dates(),
            NullLogger.Instance
        );

    internal static MemberDates Dates() =>
        new(new AgreedDate(static () => MonotonicClock.Nanoseconds, AgreedDate.SystemDate), 1, long.MaxValue);

    private sealed class Pair : IDisposable
    {
        private readonly ChannelSettings settings;
        private readonly Dictionary<string, TimeSpan> delays;
        private readonly int eastPort = FreePorts.Take();

        public Pair(ChannelSettings? settings = null, int delayMilliseconds = 0)
        {
            this.settings = settings ?? new ChannelSettings { SilenceLimit = 60_000_000_000 };
            delays = new Dictionary<string, TimeSpan> { ["dc"] = TimeSpan.FromMilliseconds(delayMilliseconds) };
            WestPort = FreePorts.Take();
            East = Open(ChannelTests.East, ChannelTests.West, eastPort, WestPort, EastEvents);
            West = Open(ChannelTests.West, ChannelTests.East, WestPort, eastPort, WestEvents);
        }

        public int WestPort { get; }

        public ChannelEvents EastEvents { get; } = new();

        public ChannelEvents WestEvents { get; private set; } = new();

        public PeerTransport East { get; }

        public PeerTransport West { get; private set; }

        public void RestartWest()
        {
            WestEvents = new ChannelEvents();
            West = Open(ChannelTests.West, ChannelTests.East, WestPort, eastPort, WestEvents);
        }

        public void WaitUntilUp()
        {
            long until = MonotonicClock.Nanoseconds + 60_000_000_000;
            while (!(Up(East, ChannelTests.West) && Up(West, ChannelTests.East)))
            {
                if (MonotonicClock.Nanoseconds > until)
                {
                    Assert.Fail("the lanes did not come up");
                }
                Thread.Sleep(2);
            }
        }

        public void Dispose()
        {
            East.Dispose();
            West.Dispose();
            Assert.That(
                (EastEvents.Failure, WestEvents.Failure),
                Is.EqualTo(((Exception?)null, (Exception?)null)),
                "a thread of the transport failed"
            );
        }

        private static bool Up(PeerTransport transport, MemberId peer) =>
            transport.IsUp(peer, ChannelKind.Control) && transport.IsUp(peer, ChannelKind.Forward);

        private PeerTransport Open(MemberId self, MemberId other, int port, int otherPort, ChannelEvents events)
        {
            PeerTransport transport = new(
                self,
                [new PeerTarget(other, $"m{other}", "dc", [$"http://127.0.0.1:{otherPort}"])],
                [$"http://127.0.0.1:{port}"],
                delays,
                self.Value,
                Context(events, settings, self)
            );
            transport.Start();
            return transport;
        }
    }
}
