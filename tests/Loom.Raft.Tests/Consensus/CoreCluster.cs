using Loom.Raft.Consensus;

namespace Loom.Raft.Tests.Consensus;

/// <summary>
/// Raft cores without threads, sockets or files. Nothing happens by itself: the test moves the clock, wakes a core,
/// and chooses which messages arrive.
/// </summary>
internal sealed class CoreCluster
{
    /// <param name="configuration">The members, whose ids must be 1, 2, 3 and so on.</param>
    /// <param name="options">Makes the options of a core at each of its starts. By default all have the same seed.</param>
    /// <param name="outsiders">The number of further cores, which are not in the configuration yet.</param>
    public CoreCluster(Configuration configuration, Func<CoreNode, RaftCoreOptions>? options = null, int outsiders = 0)
    {
        Nodes =
        [
            .. Enumerable
                .Range(1, configuration.Members.Count + outsiders)
                .Select(id => new CoreNode(new MemberId((ulong)id), configuration, options ?? DefaultOptions, Now)),
        ];
    }

    /// <summary>The cores, ordered by id.</summary>
    public CoreNode[] Nodes { get; }

    /// <summary>The time on all cores, in nanoseconds.</summary>
    public long Now { get; set; }

    /// <summary>The messages that were sent and have not arrived, oldest first.</summary>
    public List<Message> InFlight { get; } = [];

    /// <summary>The reads that the cores have answered.</summary>
    public List<ReadResponse> Reads { get; } = [];

    /// <summary>Is called for each message that a core sends.</summary>
    public Action<Message>? OnSent { get; init; }

    public CoreNode this[int position] => Nodes[position];

    /// <summary>Gives an event to a core.</summary>
    public Output Step(CoreNode node, RaftEvent e) => NoteReads(node.Step(Now, e, Send));

    /// <summary>Completes all writes of a core, which releases the messages that waited for them.</summary>
    public Output Flush(CoreNode node) => NoteReads(node.Flush(Now, node.Log.Written, Send));

    /// <summary>Delivers messages, and the responses to them, until none is left that may pass.</summary>
    /// <param name="passes">Chooses the messages that arrive. By default all do.</param>
    /// <param name="flushAll">Whether all cores flush after each message. Otherwise only its receiver does.</param>
    public void Deliver(Predicate<Message>? passes = null, bool flushAll = false)
    {
        while (InFlight.Find(passes ?? (_ => true)) is { } message)
        {
            InFlight.Remove(message);
            CoreNode receiver = Nodes[message.To.Value - 1];
            Step(receiver, new MessageReceived(message));
            foreach (CoreNode node in flushAll ? Nodes : [receiver])
            {
                Flush(node);
            }
        }
    }

    /// <summary>
    /// Moves the clock in steps of 100 ms. Only one core wakes up, so no other starts an election. Messages that may
    /// not pass are lost.
    /// </summary>
    public void Run(CoreNode awake, int milliseconds, Predicate<Message>? passes = null)
    {
        for (int i = 0; i < milliseconds / 100; i++)
        {
            Step(awake, Wake.Instance);
            Flush(awake);
            Deliver(passes);
            InFlight.Clear();
            Now += 100_000_000;
        }
    }

    private static RaftCoreOptions DefaultOptions(CoreNode node) =>
        new()
        {
            Self = node.Id,
            Incarnation = (ulong)node.Life + 1,
            Seed = 1,
        };

    private void Send(Message message)
    {
        InFlight.Add(message);
        OnSent?.Invoke(message);
    }

    private Output NoteReads(Output output)
    {
        Reads.AddRange(output.Reads);
        return output;
    }
}
