using System.Collections.Concurrent;
using Loom.Raft.Consensus;
using Loom.Raft.Proposals;
using Loom.Raft.Transport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Transport;

/// <summary>Keeps what a transport tells its owner.</summary>
internal sealed class ChannelEvents : IPeerEvents
{
    private readonly BlockingCollection<Message> messages = [];
    private readonly BlockingCollection<ForwardMessage> forwards = [];
    private int heard;
    private volatile Exception? failure;

    /// <summary>The peers whose control channel has gone down.</summary>
    public BlockingCollection<MemberId> Disconnected { get; } = [];

    public int HeardCount => heard;

    /// <summary>Messages that were not taken yet.</summary>
    public int Waiting => messages.Count;

    /// <summary>Of a thread of the transport.</summary>
    public Exception? Failure => failure;

    public List<Message> Take(int count)
    {
        Assert.That(failure, Is.Null);
        List<Message> taken = [];
        while (taken.Count < count)
        {
            Assert.That(messages.TryTake(out Message? message, 60_000), $"{taken.Count} of {count} messages arrived");
            taken.Add(message!);
        }
        return taken;
    }

    public ForwardMessage TakeForward()
    {
        Assert.That(forwards.TryTake(out ForwardMessage? message, 60_000));
        return message!;
    }

    /// <summary>Holds the receiving threads back while it is not set.</summary>
    public ManualResetEventSlim Open { get; } = new(initialState: true);

    public void Received(Message message, int bytes)
    {
        Open.Wait();
        messages.Add(message);
    }

    public void Received(ForwardMessage message, int bytes) => forwards.Add(message);

    public void Settled() { }

    public void Heard(MemberId peer) => Interlocked.Increment(ref heard);

    public void ChannelChanged(MemberId peer, ChannelKind channel, bool up)
    {
        if (channel == ChannelKind.Control && !up)
        {
            Disconnected.Add(peer);
        }
    }

    /// <summary>What is done with a bulk channel that was dialled; nothing: it is closed.</summary>
    public Action<BulkConnection> OnServe { get; set; } = static _ => { };

    public void Serve(BulkConnection connection) => OnServe(connection);

    public void Respond(BulkConnection connection) => OnServe(connection);

    public void Failed(Exception error) => failure = error;
}

/// <summary>Lets everyone in who knows the right id.</summary>
internal sealed class OpenGate(MemberId self, string? name = null, string? url = null) : IPeerGate
{
    /// <summary>The name of whom checking fails.</summary>
    public const string Poison = "poison";

    public PeerHello Hello(MemberId to, ChannelKind channel) =>
        new()
        {
            Channel = channel,
            TokenHash = 1,
            ClusterId = 1,
            Proposal = 0,
            From = self,
            To = to,
            Incarnation = 1,
            Process = 1,
            Name = name ?? $"m{self}",
            Datacenter = "dc",
            Role = MemberRole.Voter,
            PeerUrls = url is null ? [] : [url],
            ClientUrls = [],
            ConfigurationHash = 1,
            PinnedForYou = 1,
            Initial = [],
        };

    /// <summary>Name and URL of a member that is configured.</summary>
    public (string Name, string Url)? Configured { get; init; }

    public IReadOnlyList<string> UrlsOf(string named) =>
        Configured is { } known && known.Name == named ? [known.Url] : [];

    public HelloResponse Validate(PeerHello hello, out bool news)
    {
        news = false;
        if (hello.Name == Poison)
        {
            throw new InvalidOperationException("a bug of the gate");
        }
        return new HelloResponse(
            hello.To == self ? HelloVerdict.Accepted : HelloVerdict.WrongMember,
            "",
            Hello(hello.From, hello.Channel)
        );
    }

    public HelloResponse OnResponse(MemberId peer, HelloResponse response) => response;
}
