using Loom.Raft.Consensus;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Sessions;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>
/// Replicas on memory logs under one clock and one queue of (time, order): deterministic, in virtual time. A message
/// takes 1 ms, a flush 1 ms, an apply 0.1 ms.
/// Tests cut links, drop what they choose, stop appliers and disks, and kill members.
/// </summary>
internal sealed class ReplicaCluster
{
    public const long Millisecond = 1_000_000;

    private readonly PriorityQueue<Action, (long Time, long Order)> queue = new();
    private readonly SortedSet<(int, int)> cut = [];
    private readonly Dictionary<(int, int), long> lastArrival = [];
    private long order;

    public ReplicaCluster(
        int voters,
        int standbys = 0,
        Func<ReplicaOptions, ReplicaOptions>? configure = null,
        int maxSessions = SessionTable.MaxSessions,
        string[]? datacenters = null
    )
    {
        MaxSessions = maxSessions;
        Configure = configure ?? (o => o);
        List<Member> members = new();
        for (int i = 0; i < voters + standbys; i++)
        {
            members.Add(
                new Member(
                    new MemberId((ulong)i + 1),
                    1,
                    $"m{i}",
                    datacenters?[i] ?? $"dc{i}",
                    i < voters ? MemberRole.Voter : MemberRole.Standby,
                    [$"http://m{i}:1"],
                    []
                )
            );
        }

        Configuration = new Configuration(PlacementGoal.Majority, members, []);
        Nodes = new ReplicaNode[members.Count];
        for (int i = 0; i < Nodes.Length; i++)
        {
            Nodes[i] = new ReplicaNode(this, i, new MemoryReplicaLog(), new TallyDisk(), 1);
        }

        foreach (ReplicaNode node in Nodes)
        {
            Connect(node);
        }
    }

    public Func<ReplicaOptions, ReplicaOptions> Configure { get; }

    /// <summary>Fewer than there are processes: sessions end all the time.</summary>
    public int MaxSessions { get; }

    public Configuration Configuration { get; }

    public ReplicaNode[] Nodes { get; }

    /// <summary>Works between two checkpoints; 0: none is taken.</summary>
    public int CheckpointEvery { get; init; }

    /// <summary>Nobody gives snapshots.</summary>
    public bool HoldTransfers { get; set; }

    /// <summary>How long a snapshot takes from its source to its receiver, ms.</summary>
    public Func<long> TransferTime { get; set; } = () => 50;

    public long Now { get; private set; }

    /// <summary>True: the message is lost. Seen once per message, in sending order.</summary>
    public Func<int, int, object, bool> Lose { get; set; } = (_, _, _) => false;

    /// <summary>How long a message takes from one member to another, ns. No message overtakes another.</summary>
    public Func<int, int, long> Delay { get; set; } = (_, _) => Millisecond;

    public ReplicaNode? Leader =>
        Nodes.Where(n => n.Alive && n.Replica.Core.Role == RaftRole.Leader).MaxBy(n => n.Replica.Core.Term);

    public ReplicaNode Follower => Nodes.First(n => n.Alive && n != Leader);

    public ReplicaNode WaitForLeader()
    {
        Until(() =>
            Leader is { } leader
            && leader.Replica.Applied > 0
            && Nodes.All(n => !n.Alive || IsCut(n.Number) || n.Replica.Core.Leader == leader.Id)
        );
        return Leader!;
    }

    public void Schedule(long delay, Action action) => queue.Enqueue(action, (Now + delay, order++));

    /// <summary>Runs until the condition holds, at most 60 s of virtual time.</summary>
    public void Until(Func<bool> condition)
    {
        long limit = Now + (60_000 * Millisecond);
        while (!condition())
        {
            if (Now > limit || !RunNext())
            {
                Assert.Fail("it did not happen within a minute of virtual time");
            }
        }
    }

    public void Run(long milliseconds)
    {
        long end = Now + (milliseconds * Millisecond);
        while (queue.TryPeek(out _, out (long Time, long Order) first) && first.Time <= end)
        {
            RunNext();
        }

        Now = end;
    }

    private bool RunNext()
    {
        if (!queue.TryDequeue(out Action? action, out (long Time, long Order) when))
        {
            return false;
        }

        Now = Math.Max(Now, when.Time);
        action();
        return true;
    }

    public void Deliver(int from, MemberId to, object message)
    {
        int target = (int)to.Value - 1;
        if (Lose(from, target, message) || cut.Contains((from, target)))
        {
            return;
        }

        long arrival = Math.Max(Now + Delay(from, target), lastArrival.GetValueOrDefault((from, target)));
        lastArrival[(from, target)] = arrival;
        Schedule(arrival - Now, () =>
        {
            if (!cut.Contains((from, target)))
            {
                Nodes[target]
                    .Handle(message is Message m ? new PeerMessage(m) : new PeerForward((ForwardMessage)message));
            }
        });
    }

    /// <summary>
    /// One more write of this node goes through: its session is open, and everything before is settled.
    /// </summary>
    public void Settle(ReplicaNode node)
    {
        ProposalRequest request = node.Propose(-1 - node.Proposals.Count);
        Until(() => node.CompletionOf(request) is not null);
        Assert.That(node.CompletionOf(request)!.Value.Succeeded);
        Until(() => Nodes.All(n => !n.Alive || n.HoldApplier || n.Machine.Seen.Contains((long)request.Caller!)));
    }

    /// <summary>All that live agree on the state at every index.</summary>
    public void AssertEqual()
    {
        ReplicaNode[] all = Nodes.Where(n => n.Alive).ToArray();
        foreach (ReplicaNode node in all)
        {
            foreach ((long index, UInt128 hash) in node.Hashes)
            {
                Assert.That(all[0].Hashes.GetValueOrDefault(index, hash), Is.EqualTo(hash), $"state at index {index}");
            }
        }
    }

    /// <summary>
    /// Gives a member the snapshot that it wants, from another one that has it and that it can reach; asks again as
    /// long as it wants one.
    /// </summary>
    public void Fetch(ReplicaNode receiver)
    {
        ReplicaNode[] sources = Nodes
            .Where(n =>
                n != receiver
                && n.Alive
                && n.Replica.Failure is null
                && n.Replica.Applied >= receiver.Replica.WantedSnapshot
                && !cut.Contains((n.Number, receiver.Number))
            )
            .ToArray();
        if (sources.Length == 0 || HoldTransfers)
        {
            if (!HoldTransfers && receiver.Replica.WantedSnapshot is { } index)
            {
                foreach (
                    ReplicaNode asked in Nodes.Where(n =>
                        n != receiver && n.Alive && !cut.Contains((receiver.Number, n.Number))
                    )
                )
                {
                    asked.Handle(new LaterStateNeeded(index));
                }
            }

            int waiting = receiver.BeginTransfer();
            Schedule(20 * Millisecond, () => receiver.Receive(waiting, null));
            return;
        }

        long time = TransferTime() * Millisecond;
        int transfer = receiver.BeginTransfer();
        sources[order % sources.Length]
            .Handle(new CaptureRequested(captured => Schedule(time, () => receiver.Receive(transfer, captured))));
        Schedule(time + (1000 * Millisecond), () => receiver.Receive(transfer, null));
    }

    private bool IsCut(int node) => cut.Count(pair => pair.Item1 == node) == Nodes.Length - 1;

    /// <summary>Cuts a member off, both ways; connections break.</summary>
    public void Isolate(ReplicaNode node)
    {
        foreach (ReplicaNode other in Nodes.Where(n => n != node))
        {
            cut.Add((node.Number, other.Number));
            cut.Add((other.Number, node.Number));
            node.Handle(new PeerDisconnected(other.Id, PeerChannel.Forward));
            other.Handle(new PeerDisconnected(node.Id, PeerChannel.Forward));
        }
    }

    /// <summary>Two members hear each other no more.</summary>
    public void Cut(ReplicaNode one, ReplicaNode other)
    {
        foreach ((ReplicaNode from, ReplicaNode to) in ((ReplicaNode, ReplicaNode)[])[(one, other), (other, one)])
        {
            cut.Add((from.Number, to.Number));
            from.Handle(new PeerDisconnected(to.Id, PeerChannel.Forward));
        }
    }

    /// <summary>Each member learns with whom it has a connection.</summary>
    public void ShowConnections()
    {
        foreach (ReplicaNode node in Nodes)
        {
            node.Replica.Core.Inputs.Hears = Nodes
                .Where(other => other.Alive && !cut.Contains((node.Number, other.Number)))
                .Aggregate(0UL, (heard, other) => heard | (1UL << other.Number));
        }
    }

    public void Heal()
    {
        cut.Clear();
        foreach (ReplicaNode node in Nodes)
        {
            Connect(node);
        }
    }

    public void Kill(ReplicaNode node)
    {
        node.Alive = false;
        foreach (ReplicaNode other in Nodes.Where(n => n.Alive))
        {
            other.Handle(new PeerDisconnected(node.Id, PeerChannel.Forward));
            other.Handle(new PeerDisconnected(node.Id, PeerChannel.Control));
        }
    }

    public ReplicaNode Restart(ReplicaNode dead)
    {
        ReplicaNode node = new(this, dead.Number, dead.Log.Reopen(), dead.Machine.Disk, dead.Incarnation + 1);
        Nodes[dead.Number] = node;
        foreach (ReplicaNode each in Nodes.Where(n => n.Alive))
        {
            Connect(each);
        }

        return node;
    }

    private void Connect(ReplicaNode node)
    {
        foreach (ReplicaNode other in Nodes.Where(n => n != node && n.Alive && node.Alive))
        {
            node.Handle(
                new PeerConnected(other.Id, PeerChannel.Control),
                new PeerConnected(other.Id, PeerChannel.Forward)
            );
        }
    }
}
