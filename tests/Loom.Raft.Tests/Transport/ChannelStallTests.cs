using Loom.Raft.Consensus;
using Loom.Raft.Proposals;
using Loom.Raft.Transport;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Transport;

[NonParallelizable]
public sealed class ChannelStallTests
{
    private static readonly MemberId East = new(1);
    private static readonly MemberId West = new(2);

    /// <summary>
    /// Method: messages longer than a frame, given together as one flush of the forwarder gives them. A message that
    /// stays behind would leave with the next ping, ten minutes later.
    /// </summary>
    [Test]
    public void What_waits_behind_a_chunked_message_leaves_with_it()
    {
        ChannelEvents events = new();
        int[] ports = FreePorts.Take(2);
        int a = ports[0],
            b = ports[1];
        using PeerTransport one = Open(East, West, a, b, new ChannelEvents());
        using PeerTransport two = Open(West, East, b, a, events);
        one.Start();
        two.Start();
        Assert.That(
            () => one.IsUp(West, ChannelKind.Forward) && two.IsUp(East, ChannelKind.Forward),
            Is.True.After(60_000, 2)
        );
        for (int round = 0; round < 4; round++)
        {
            Thread.Sleep(50);
            for (ulong i = 1; i <= 3; i++)
            {
                one.Send(new ForwardProposals(East, West, [new ProposalItem(i, EntryKind.Command, new byte[200_000])]));
            }
            for (int i = 0; i < 3; i++)
            {
                _ = events.TakeForward();
            }
        }
    }

    private static PeerTransport Open(MemberId self, MemberId other, int port, int otherPort, ChannelEvents events) =>
        new(
            self,
            [new PeerTarget(other, $"m{other}", "dc", [$"http://127.0.0.1:{otherPort}"])],
            [$"http://127.0.0.1:{port}"],
            new Dictionary<string, TimeSpan>(),
            self.Value,
            ChannelTests.Context(
                events,
                new ChannelSettings { PingInterval = 600_000_000_000, SilenceLimit = 3_000_000_000_000 },
                self
            )
        );
}
