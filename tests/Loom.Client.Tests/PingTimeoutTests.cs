using Loom.Client.Connections;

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
}
