using System.Net;
using Google.Protobuf;
using Loom.Client.Connections;
using Loom.TestSupport;

namespace Loom.Client.Tests;

/// <summary>The bounds that docs/embed/client.md states for a silent server.</summary>
[TestFixture]
internal sealed class PingTimeoutTests
{
    [TestCase(1, 200)]
    [TestCase(150, 450)]
    [TestCase(900, 1000)]
    public void A_ping_gets_three_round_trips_within_its_bounds(int roundTrip, int expected) =>
        Assert.That(
            new PingTimeout().For(TimeSpan.FromMilliseconds(roundTrip)).TotalMilliseconds,
            Is.EqualTo(expected)
        );

    [Test]
    public void The_client_waits_longer_from_its_second_timeout_on()
    {
        PingTimeout pings = new();
        pings.NoteFalseAlarm(PingTimeout.Shortest);
        Assert.That(pings.For(TimeSpan.Zero), Is.EqualTo(PingTimeout.Shortest));
        pings.NoteFalseAlarm(PingTimeout.Shortest);
        Assert.That(pings.For(TimeSpan.Zero).TotalMilliseconds, Is.EqualTo(500));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Only_a_server_that_still_responds_makes_the_client_wait_longer()
    {
        PingTimeout pings = new();
        await SuspectAsync(pings, relay => relay.Freeze());
        await SuspectAsync(pings, relay => relay.Freeze());
        Assert.That(pings.For(TimeSpan.Zero), Is.EqualTo(PingTimeout.Shortest));

        // Only the old connection is silent, so the server responds to the client's check on a new one.
        using Relay alive = new(SharedServers.Follower.Endpoint);
        await Wait.UntilAsync(
            async () =>
            {
                await SuspectAsync(pings, alive, relay => relay.MuteBehind("Hello"u8.ToArray()));
                return pings.For(TimeSpan.Zero);
            },
            timeout => timeout > PingTimeout.Shortest
        );
    }

    [TestCase(true, true, ExpectedResult = true)]
    [TestCase(true, false, ExpectedResult = false)]
    [TestCase(false, true, ExpectedResult = false)]
    [Category(Tier.Full)]
    public async Task<bool> A_write_that_cannot_be_retried_keeps_its_connection_to_a_server_that_was_only_paused(
        bool isSameServer,
        bool mustFinish
    )
    {
        using Relay relay = new(SharedServers.Follower.Endpoint);
        using ServerConnection server = new(new($"http://{relay.Endpoint}"), IPEndPoint.Parse(relay.Endpoint), new());
        await server.GreetAsync(ByteString.Empty, CancellationToken.None);
        relay.Freeze();
        server.Follow(() => { }, null, CancellationToken.None);
        using ServerConnection.Waiter call = server.Wait(requestBytes: 0, mustFinish);
        await Wait.UntilAsync(() => server.Health == ServerHealth.Silent);

        server.Leave(IPEndPoint.Parse(isSameServer ? relay.Endpoint : SharedServers.Follower.Endpoint));

        return server.Health != ServerHealth.Broken;
    }

    private static async Task SuspectAsync(PingTimeout pings, Action<Relay> silence)
    {
        using Relay relay = new(SharedServers.Follower.Endpoint);
        await SuspectAsync(pings, relay, silence);
    }

    /// <summary>Connects through the relay, silences it, and waits until the client has noticed that.</summary>
    private static async Task SuspectAsync(PingTimeout pings, Relay relay, Action<Relay> silence)
    {
        using ServerConnection server = new(new($"http://{relay.Endpoint}"), IPEndPoint.Parse(relay.Endpoint), new());
        await server.GreetAsync(ByteString.Empty, CancellationToken.None);
        silence(relay);
        server.Follow(() => { }, pings, CancellationToken.None);
        using ServerConnection.Waiter call = server.Wait(requestBytes: 0);
        await Wait.UntilAsync(() => server.Health <= ServerHealth.Silent);
    }
}
