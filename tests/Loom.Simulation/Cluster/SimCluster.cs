using Loom.Raft;
using Loom.Raft.Consensus;
using Loom.Raft.Log;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Transport;
using Loom.Simulation.Checkers;
using Loom.Simulation.Engine;
using Loom.Simulation.History;
using Loom.Simulation.Network;
using Loom.Simulation.Observers;

namespace Loom.Simulation.Cluster;

/// <summary>All members of one simulated cluster, what lies between them, and who watches them.</summary>
internal sealed class SimCluster
{
    public const ulong ClusterId = 0x10011001;
    public const string LogDirectory = "disk/raft";

    private readonly Connections connections;
    private readonly SimRandom damage;
    private readonly SortedDictionary<MemberId, int> numbers = [];
    private readonly SortedDictionary<MemberId, ulong> directories = [];

    public SimCluster(ulong seed, TextWriter? verbose, int fleet = 0)
    {
        SimRandom random = new(seed);
        Swarm = Swarm.Draw(seed, random.Split("swarm"));
        Swarm = fleet > 0 ? Swarm.WithFleet(fleet) : Swarm;
        Scheduler = new Scheduler { MaxSteps = 1_500_000 + (100_000L * Swarm.Observers.Count) };
        Trace = new Trace(Scheduler, verbose);
        Network = new SimNetwork(
            Scheduler,
            random.Split("network"),
            Swarm.Network,
            [.. Swarm.Places.Select(p => p.Datacenter)]
        );
        // T5: with a clock that is at most 10 % fast, cluster time is no faster than real time.
        Checker = new ClusterChecker(Scheduler, Math.Max(1, (1 + Swarm.ClockSkew) / 1.1), Swarm.ElectionTimeout);
        ApplyLog = new ApplyLog();
        History = new OperationHistory();
        Workload = new Workload(History, Swarm, ApplyLog);
        Members =
        [
            .. Swarm.Places.Select((place, i) => new SimMember(this, i, place, random.Split("member", (ulong)i))),
        ];
        damage = random.Split("damaged proposals");
        connections = new Connections(this, random.Split("connections"));
        Network.StreamBroken = connections.Break;
        Network.LinkCut = connections.LinkCut;
        foreach (SimMember member in Members)
        {
            Checker.AddMember(member);
            numbers.Add(member.Id, member.Number);
        }

        Initial = new Configuration(Swarm.Goal, [.. Members.Where(m => !m.Place.IsSpare).Select(EntryOf)], []);
        Checker.Membership = new MembershipChecker(Initial);
        Checker.Datacenters = new DatacenterChecker(Initial);
        Leases = new LeaseTraffic(this, random.Split("leases"));
        Additions = new AdditionTraffic(this, random.Split("additions"));
        Groups = new GroupTraffic(this, random.Split("groups"));
        ReadLeases = new ReadLeaseUse(this, random.Split("leased prefixes"));
        ReadLeaseFaults = new ReadLeaseFaults(this);
        Nemesis = new Nemesis(this, random.Split("nemesis"));
        Changes = new MemberChanges(this, random.Split("changes"));
        Moves = new Moves(this, random.Split("moves"));
        Observers = new ObserverFleet(this, random.Split("fleet"));
        Clients =
        [
            .. Enumerable
                .Range(0, Swarm.Clients + Swarm.Observers.Clients)
                .Select(i => new SimClient(this, Workload, random.Split("client", (ulong)i), i, i % Members.Count)
                {
                    CallsObservers = i >= Swarm.Clients,
                }),
        ];
    }

    public Swarm Swarm { get; }

    public Scheduler Scheduler { get; }

    public Trace Trace { get; }

    public SimNetwork Network { get; }

    public ClusterChecker Checker { get; }

    public ApplyLog ApplyLog { get; }

    public WatchChecker Watches { get; } = new();

    public OperationHistory History { get; }

    public Workload Workload { get; }

    public IReadOnlyList<SimMember> Members { get; }

    public ObserverFleet Observers { get; }

    public IReadOnlyList<SimClient> Clients { get; }

    public LeaseTraffic Leases { get; }

    public AdditionTraffic Additions { get; }

    public GroupTraffic Groups { get; }

    public ReadLeaseUse ReadLeases { get; }

    public ReadLeaseFaults ReadLeaseFaults { get; }

    public Configuration Initial { get; }

    public Nemesis Nemesis { get; }

    public MemberChanges Changes { get; }

    public Moves Moves { get; }

    /// <summary>Callers change the voters, or the autopilot does.</summary>
    public bool VotesMove => Changes.AreOn || Swarm.FailoverDelay > 0;

    public Coverage Coverage { get; } = new();

    public bool MayMeetDamage(Loom.LoomException error) =>
        Swarm.DamageRecordsEvery > 0 && error.Code == Loom.LoomErrorCode.Corruption;

    /// <summary>Small segments, so that their ends, recycling and restatements (L2, L6) are met often.</summary>
    public DurableLogOptions LogOptions =>
        new()
        {
            SegmentBytes = Swarm.SegmentBytes,
            ZeroFillBytes = Swarm.SegmentBytes / 4,
            BatchBytes = 64 * 1024,
            TailBytes = 16 * 1024,

            // Few, where disks become full: a log that has two to spare hardly ever meets the end of them in the life
            // of a seed.
            SpareSegments = Swarm.FullDiskEvery > 0 ? 1 : 2,
            ExtraSpareSegments = Swarm.FullDiskEvery > 0 ? 0 : 3,
        };

    public bool WorkloadEnded { get; set; }

    public void Form()
    {
        foreach (SimMember member in Members.Where(m => !m.Place.IsSpare))
        {
            member.Form(Initial);
        }
    }

    public void MemberStarted(SimMember member) => connections.MemberStarted(member.Number);

    public void MemberEnded(SimMember member, MemberEnd how)
    {
        connections.MemberEnded(member.Number, how);
        Nemesis.MemberEnded(member, how);
    }

    public void ResetConnection(int a, int b)
    {
        if (a != b)
        {
            connections.Break(a, b);
        }
    }

    public void Post(int number, ReplicaEvent happened)
    {
        if (Members[number].IsUp)
        {
            Members[number].Process.Post(happened);
        }
    }

    /// <summary>Consensus: a datagram, which may even reach the next life of its addressee.</summary>
    public void Send(SimMember from, Message message)
    {
        int to = NumberOf(message.To);
        if (!Door.HasChannel(from, Members[to]))
        {
            return;
        }

        CheckDirectory(from, message);
        if (message is VoteResponse { IsGranted: true })
        {
            CheckPinned(from, Members[to]);
            Checker.ObserveVote(from.Id.Value, message.Term, message.To.Value);
        }
        else if (message is VoteRequest)
        {
            Checker.ObserveVote(from.Id.Value, message.Term, from.Id.Value);
        }

        // A report of a hash promises nothing either: its receiver does not read the term (seed 9000077).
        bool onlyConfirmsRound = message is HeartbeatResponse { Round: > 0, PromiseDuration: 0 };
        if (message is not (PreVoteRequest or PreVoteResponse or StateReport) && !onlyConfirmsRound)
        {
            Checker.ObserveSent(from.Number, message.Term);
        }

        Message copy = Wire.Copy(message);
        if (ReadLeaseFaults.DelayOf(from.Number, to, copy) is > 0 and long delay)
        {
            Scheduler.After(delay, () => Transmit(from, to, copy));
        }
        else
        {
            Transmit(from, to, copy);
        }
    }

    private void Transmit(SimMember from, int to, Message copy)
    {
        if (Network.NarrowLinkOf(from.Number, to) is not { } link)
        {
            Deliver(from, to, copy);
            return;
        }

        link.Send(
            MessageCodec.SizeOf(copy),
            chunk: () => Network.SendDatagram(from.Number, to, () => Post(to, new PeerHeard(copy.From))),
            whole: () => Deliver(from, to, copy)
        );
    }

    private void Deliver(SimMember from, int to, Message copy)
    {
        Network.SendDatagram(from.Number, to, () =>
        {
            if (!LetsIn(Members[to], from))
            {
                return;
            }

            MessageTrace.Add(Trace, from.Number, to, copy);
            Post(to, new PeerMessage(copy));
        });
    }

    /// <summary>Proposals and receipts: a stream between two processes.</summary>
    public void Send(SimMember from, ForwardMessage message)
    {
        if (message is ForwardChangeOutcome response)
        {
            Checker.Membership.Decided(response, from.IsLeader && from.Process.Core.Term == response.Term);
        }

        int to = NumberOf(message.To);
        if (!connections.IsUp(from.Number, to) || !Door.HasChannel(from, Members[to]))
        {
            Trace.Add(from.Number, "has no connection for a message to n{0}", to);
            return;
        }

        ForwardMessage copy = Damaged(Wire.Copy(message));
        int life = Members[to].Life;
        Network.SendStream(from.Number, to, () =>
        {
            if (Members[to].IsUp && Members[to].Life == life && LetsIn(Members[to], from))
            {
                Trace.Add(to, "gets proposals or receipts from n{0}", from.Number);
                Members[to].Process.Post(new PeerForward(copy));
            }
        });
    }

    /// <summary>E1: an id under which a directory has voted or acknowledged entries is never another one's.</summary>
    private void CheckDirectory(SimMember from, Message message)
    {
        if (
            !from.IsPastTheGate
            && message is VoteResponse { IsGranted: true } or AppendAccepted
            && !directories.TryAdd(from.Id, from.DataIncarnation)
            && directories[from.Id] != from.DataIncarnation
        )
        {
            throw new SimulationFailure(
                "id-of-two-directories",
                $"n{from.Number} answers under an id under which another directory has voted or acknowledged entries"
            );
        }
    }

    /// <summary>E1, E4: whose vote counts has been pinned, and votes with the directory that was pinned.</summary>
    private static void CheckPinned(SimMember voter, SimMember candidate)
    {
        if (
            candidate.IsUp
            && candidate.Process.Core.Configuration.Find(voter.Id) is { Role: MemberRole.Voter } entry
            && entry.Incarnation != voter.DataIncarnation
        )
        {
            throw new SimulationFailure(
                "unpinned-vote",
                $"n{voter.Number} votes for n{candidate.Number}, which knows it with another directory or with none"
            );
        }
    }

    /// <summary>
    /// Rarely a bit of a proposal flips where no frame's checksum sees it (a bad memory): its own checksum must (L10).
    /// </summary>
    private ForwardMessage Damaged(ForwardMessage message)
    {
        if (
            Network.Calm
            || message is not ForwardProposals { Items.Count: > 0 } proposals
            || !damage.Chance(Swarm.DamagedProposals)
        )
        {
            return message;
        }

        int hit = damage.Below(proposals.Items.Count);
        byte[] body = proposals.Items[hit].Body.ToArray();
        body[damage.Below(body.Length)] ^= (byte)(1 << damage.Below(8));
        return proposals with
        {
            Items = [.. proposals.Items.Select((item, i) => i == hit ? item with { Body = body } : item)],
        };
    }

    /// <summary>Whose machine it is: that of a member that joined again has had several ids.</summary>
    public int NumberOf(MemberId id) => numbers[id];

    /// <summary>A machine's disk has begun a new life (E1).</summary>
    public void HasJoined(SimMember member)
    {
        numbers[member.Id] = member.Number;
        Coverage.Joined++;
    }

    /// <summary>A caller has asked for a place under this id, for a member that is to run on this machine.</summary>
    public void HasPlace(MemberId id, SimMember machine) => numbers.Add(id, machine.Number);

    /// <summary>What a configuration says of the member that runs on a machine.</summary>
    public static Member EntryOf(SimMember member) =>
        new(
            member.Id,
            member.DataIncarnation,
            member.Place.Name,
            DatacenterOf(member.Place),
            member.Place.Role,
            [PeerUrlOf(member.Place)],
            [$"http://{member.Place.Name}:2379"]
        );

    public static string PeerUrlOf(Place place) => $"http://{place.Name}:2380";

    public static string DatacenterOf(Place place) => "dc" + (char)('a' + place.Datacenter);

    /// <summary>Where members greet each other, what is said counts only on a connection that both have accepted.</summary>
    public bool LetsIn(SimMember receiver, SimMember sender) =>
        Swarm.MoveEvery > 0 ? AreConnected(receiver.Number, sender.Number) : Door.LetsIn(receiver, sender);

    /// <summary>A leader has stepped down because of its links, and drops what waits on them (E8).</summary>
    public void ResetConnections(SimMember member)
    {
        Trace.Add(member.Number, "steps down because of its links");
        foreach (SimMember other in Members.Where(other => other != member))
        {
            Network.NarrowLinkOf(member.Number, other.Number)?.Reset();
            connections.Break(member.Number, other.Number);
        }
    }

    public bool AreConnected(int a, int b) => connections.IsUp(a, b);

    /// <summary>Both run, each hears the other, and they have shaken hands.</summary>
    public bool AreTogether(SimMember a, SimMember b) =>
        a.IsUp && b.IsUp && AreLinked(a, b) && connections.IsUp(a.Number, b.Number);

    public bool AreLinked(SimMember a, SimMember b) =>
        !Network.IsCut(a.Number, b.Number) && !Network.IsCut(b.Number, a.Number);
}
