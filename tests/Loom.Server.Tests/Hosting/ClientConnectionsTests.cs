using System.Net;
using Loom.Server.Hosting;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Server.Tests.Hosting;

/// <summary>
/// Goal: the port never takes more connections than the process has file descriptors for, and no machine takes them
/// all.
/// </summary>
[TestFixture]
internal sealed class ClientConnectionsTests
{
    private const int Limit = 1000;
    private const int Own = 200;

    // What is left of the limit without the node's own and the reserve of an eighth.
    private const int Places = 675;

    [Test]
    public void One_machine_gets_three_quarters_and_another_still_gets_in()
    {
        ClientConnections connections = Open(out _);
        Assert.That(EnterAll(connections, "10.0.0.1"), Is.EqualTo((Places * 3 / 4) + 1));
        Assert.That(EnterAll(connections, "10.0.0.2"), Is.GreaterThan(100));
        for (int i = 3; i < 20; i++)
        {
            Assert.That(connections.TryEnter(IPAddress.Parse($"10.0.0.{i}")), $"machine {i}");
        }

        Assert.That(connections.Open, Is.LessThanOrEqualTo(Places));
    }

    [Test]
    public void Connections_for_posts_are_offered_while_half_of_the_places_are_free()
    {
        ClientConnections connections = Open(out _);

        while (connections.IsHalfFree())
        {
            Assert.That(connections.TryEnter(IPAddress.Loopback));
        }

        Assert.That(connections.Open, Is.EqualTo(Places / 2));
    }

    [Test]
    public void A_place_that_is_given_back_is_free_again()
    {
        ClientConnections connections = Open(out _);
        int taken = EnterAll(connections, "2001:db8::1");
        connections.Leave(IPAddress.Parse("2001:db8::2"));
        Assert.That(
            connections.TryEnter(IPAddress.Parse("2001:db8::3")),
            "one machine, whatever address it takes of its network"
        );
        Assert.That(connections.Open, Is.EqualTo(taken));
    }

    [Test]
    public void The_oldest_silent_connection_of_a_machine_makes_place_for_its_next()
    {
        ClientConnections connections = Open(out _);
        List<string> closed = new();
        foreach (string name in (string[])["first", "second"])
        {
            Assert.That(connections.TryEnter(IPAddress.Loopback));
            connections.Begin(new Silent(name, closed));
        }

        EnterAll(connections, "127.0.0.1");
        Assert.That(closed, Is.EqualTo((string[])["first", "second"]));
    }

    /// <summary>Files of records come with the state: the clients' share shrinks by as many.</summary>
    [Test]
    public void What_the_node_opens_later_is_measured()
    {
        int own = Own;
        ConnectionBudget budget = new(Limit, () => own + 300);
        Assert.That(budget.Places(300, now: 0), Is.EqualTo(Places));
        own += 100;
        Assert.That(budget.Places(300, now: 9_999), Is.EqualTo(Places));
        Assert.That(budget.Places(300, now: 10_000), Is.EqualTo(Places - 100));
    }

    private static ClientConnections Open(out Func<int> open)
    {
        ClientConnections? connections = null;
        open = () => connections?.Open ?? 0;
        Func<int> count = open;
        return connections = new ClientConnections(
            new ConnectionBudget(Limit, () => Own + count()),
            NullLogger.Instance
        );
    }

    private static int EnterAll(ClientConnections connections, string from)
    {
        int entered = 0;
        while (entered <= Limit && connections.TryEnter(IPAddress.Parse(from)))
        {
            entered++;
        }

        return entered;
    }

    private sealed class Silent(string name, List<string> closed) : DefaultConnectionContext
    {
        public override EndPoint? RemoteEndPoint { get; set; } = new IPEndPoint(IPAddress.Loopback, 1);

        public override void Abort(ConnectionAbortedException abortReason) => closed.Add(name);
    }
}
