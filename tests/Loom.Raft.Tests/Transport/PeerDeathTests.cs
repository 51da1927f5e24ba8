using System.Collections;
using System.Net.Sockets;
using Loom.Raft.Transport;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Transport;

/// <summary>
/// A process dies, and its successor connects while we still knock at the dead one's port. The successor's connections
/// must stay.
/// Method: the knock reads the peer's URLs on the test's thread, and the list lets the test act at that moment.
/// </summary>
public sealed class PeerDeathTests
{
    private static readonly MemberId East = new(1);
    private static readonly MemberId West = new(2);

    [Test]
    public void A_refused_knock_breaks_the_connection_that_was_there_and_no_younger_one()
    {
        using Life life = new();
        using PeerTransport west = new(
            West,
            [new PeerTarget(East, "m1", "dc", [$"http://127.0.0.1:{FreePorts.Take()}"])],
            [life.Urls.Dialled],
            new Dictionary<string, TimeSpan>(),
            2,
            ChannelTests.Context(new ChannelEvents(), new ChannelSettings(), West)
        );
        west.Start();
        life.Peer.Start();
        SendingChannel control = life.Peer.Channel(ChannelKind.Control);
        Assert.That(() => control.Current, Is.Not.Null.After(60_000, 2));
        Socket old = control.Current!;
        Socket? young = null;
        life.Urls.OnKnock = () =>
        {
            control.Break(old);
            Assert.That(() => control.Current is { } now && now != old, Is.True.After(60_000, 2));
            young = control.Current;
        };
        life.Peer.AttachIncoming(ChannelKind.Control, life.First);
        life.Peer.DetachIncoming(ChannelKind.Control, life.First);
        Thread.Sleep(100);
        Assert.That(young, Is.Not.Null);
        Assert.That(control.Current, Is.SameAs(young), "the successor's connection stayed");

        // And the one that was there goes, when no other came.
        life.Urls.OnKnock = null;
        life.Peer.AttachIncoming(ChannelKind.Control, life.Second);
        life.Peer.DetachIncoming(ChannelKind.Control, life.Second);
        Assert.That(() => ReferenceEquals(control.Current, young), Is.False.After(60_000, 2));
    }

    private sealed class Life : IDisposable
    {
        public Life() =>
            Peer = new Peer(
                new PeerTarget(West, "m2", "dc", Urls),
                ChannelTests.Context(Events, new ChannelSettings(), East),
                TimeSpan.Zero,
                1
            );

        public ChannelEvents Events { get; } = new();

        public KnockedUrls Urls { get; } = new();

        public Peer Peer { get; }

        public Socket First { get; } = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

        public Socket Second { get; } = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

        public void Dispose()
        {
            Peer.Dispose();
            First.Dispose();
            Second.Dispose();
        }
    }

    /// <summary>
    /// The channels' threads dial the living port; the test's thread knocks at one where nobody listens.
    /// </summary>
    private sealed class KnockedUrls : IReadOnlyList<string>
    {
        private readonly Thread test = Thread.CurrentThread;
        private readonly string dead = $"http://127.0.0.1:{FreePorts.Take()}";

        public string Dialled { get; } = $"http://127.0.0.1:{FreePorts.Take()}";

        public Action? OnKnock { get; set; }

        public int Count => 1;

        public string this[int index] => Thread.CurrentThread == test ? dead : Dialled;

        public IEnumerator<string> GetEnumerator()
        {
            if (Thread.CurrentThread == test)
            {
                OnKnock?.Invoke();
            }
            yield return this[0];
        }

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }
}
