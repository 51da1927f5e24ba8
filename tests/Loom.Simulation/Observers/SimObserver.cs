using Loom.Raft.Model;
using Loom.Raft.Observers;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Simulation.Cluster;
using Loom.Simulation.Engine;
using Ticket = Loom.Simulation.Cluster.SimMember.Ticket;

namespace Loom.Simulation.Observers;

/// <summary>
/// One observer from its empty start to its end: the real core, receiver, applier and machine. Activities on the heap
/// take the place of ObserverHost's threads. A pause stops all of them, and the clock goes on.
/// </summary>
internal sealed class SimObserver : ISimReplica
{
    private readonly SimRandom random;
    private readonly SimClock clock;
    private readonly ObserverCore core;
    private readonly List<ReplicaEvent> inbox = [];
    private readonly List<Ticket> tickets = [];
    private readonly Queue<SimMember> toDial = [];
    private readonly WaitingWrites writes;
    private SimMember? lostSource;
    private long wakeAt = long.MaxValue;
    private long cutUntil;
    private bool hasReaders;

    public SimObserver(SimCluster cluster, int number, SimRandom random)
    {
        (Cluster, Number, this.random) = (cluster, number, random);
        writes = new(cluster, After, Post);
        Beside = random.Pick(cluster.Members);

        // An observer holds no lease, so its clock may be far worse than a member's.
        clock = new SimClock(cluster.Scheduler, random.Between(0, 100_000) * Ns.Second, 0.7 + (0.6 * random.Double()));
        ReplicaOptions options = new()
        {
            Id = new MemberId(random.Next() | 1),
            Incarnation = random.Next() | 1,
            Seed = random.Next(),
            ClusterId = 0,
            OverlapsReadRounds = Mutations.AllowsOverlappingRounds,
            HeartbeatInterval = cluster.Swarm.Heartbeat,
            ElectionTimeout = cluster.Swarm.ElectionTimeout,
            MaxApplyEntries = cluster.Swarm.Observers.ApplyEntries,
        };
        core = new ObserverCore(options, clock.Now);
        Applier = new ObserverApplier(this, options.Id, random.Split("applier"));
        Receiver = new FeedReceiver(Applier.Machine, Post);
        cluster.Trace.Add(number, "joins as an observer beside n{0}", Beside.Number);
        After(0, Dial);
    }

    public SimCluster Cluster { get; }

    public int Number { get; }

    public int Life => 1;

    public bool IsUp { get; private set; } = true;

    public long Applied => Applier.Applied;

    public long Term => core.CaptureStatus().Term;

    /// <summary>Writes that it still follows. One that stays so for ever would fill its session's window (P1).</summary>
    public long Unsettled => core.Unsettled;

    /// <summary>The member whose place in the network it shares, and so its partitions.</summary>
    public SimMember Beside { get; }

    public ObserverApplier Applier { get; }

    public FeedReceiver Receiver { get; }

    public SimConnection? Connection { get; private set; }

    public long PausedUntil { get; private set; }

    /// <summary>An applier that is behind stops the reading.</summary>
    public bool Reads =>
        Cluster.Scheduler.Now >= PausedUntil && core.Fed.WaitingBytes <= Cluster.Swarm.Observers.WindowBytes;

    /// <summary>In the second phase an observer reaches all members, also those that are still cut off from the others.</summary>
    public bool IsCut(SimMember from, SimMember to) =>
        !Cluster.Network.Calm && (Cluster.Scheduler.Now < cutUntil || Cluster.Network.IsCut(from.Number, to.Number));

    public void CutOff(long duration) => cutUntil = Math.Max(cutUntil, Cluster.Scheduler.Now + duration);

    public void Pause(long duration) => PausedUntil = Math.Max(PausedUntil, Cluster.Scheduler.Now + duration);

    /// <param name="silently">The machine is gone, and the source sees no close.</param>
    public void End(bool silently)
    {
        Cluster.Trace.Add(Number, "ends");
        IsUp = false;
        Connection?.End(silently);
        Applier.Machine.Dispose();
        foreach (Ticket ticket in tickets.Where(ticket => !ticket.IsDone))
        {
            ticket.IsDone = true;
            ticket.OnProcessEnd!();
        }

        Cluster.Observers.Replace(this);
    }

    public ReadLease? TakeReadLease(string scope = "")
    {
        hasReaders = true;
        return null;
    }

    public Ticket Propose(byte[] payload, long timeout, Action<ProposalCompletion> completed)
    {
        Ticket ticket = new() { Life = Life, Proposed = completed };
        writes.Propose(ticket, payload, clock.Now + timeout);
        return Keep(ticket);
    }

    public Ticket ReadBarrier(long timeout, Action<ReadCompletion> completed, (long Term, long Index) leased = default)
    {
        Ticket ticket = new() { Life = Life, ReadDone = completed };
        ticket.Read = new ReadRequest(clock.Now + timeout, ticket);
        Post(new ReadRequested(ticket.Read));
        return Keep(ticket);
    }

    public void Abandon(Ticket ticket)
    {
        if (!ticket.IsDone)
        {
            writes.Abandon(ticket);
        }
    }

    public RangeResult Range(RangeQuery query) => Applier.Machine.Range(query);

    public void Post(ReplicaEvent happened)
    {
        inbox.Add(happened);
        if (inbox.Count == 1)
        {
            After(random.Between(1, 40) * Ns.Microsecond, Step);
        }
    }

    /// <summary>Runs later in this process: not at all once it has ended, and not while it is paused.</summary>
    public void After(long delay, Action action) => Cluster.Scheduler.After(delay, () =>
        {
            if (IsUp && Cluster.Scheduler.Now < PausedUntil)
            {
                After(PausedUntil - Cluster.Scheduler.Now, action);
            }
            else if (IsUp)
            {
                action();
            }
        });

    public void Disconnected(SimConnection ended)
    {
        Connection = null;
        if (ended.IsFed)
        {
            Cluster.Trace.Add(Number, "has lost its source n{0}", ended.Source.Number);
            Cluster.Coverage.Observers.SourcesLost++;
            lostSource = ended.Source;
            toDial.Clear();
            Post(new SourceChanged(MemberId.None));
        }

        After(ended.IsFed || toDial.Count > 0 ? 0 : random.Between(100, 200) * Ns.Millisecond, Dial);
    }

    /// <summary>As the product does: its own datacenter first, the lost source last. Removed members stay among the seeds.</summary>
    private void Dial()
    {
        if (Receiver.AwaitsSwitch)
        {
            After(5 * Ns.Millisecond, Dial);
            return;
        }

        if (toDial.Count == 0)
        {
            List<SimMember> members = [.. Cluster.Members];
            random.Shuffle(members);
            members = [.. members.OrderBy(m => (m == lostSource, m.Place.Datacenter != Beside.Place.Datacenter))];
            members.ForEach(toDial.Enqueue);
        }

        Connection = new SimConnection(this, toDial.Dequeue(), random);
    }

    private Ticket Keep(Ticket ticket)
    {
        _ = tickets.RemoveAll(one => one.IsDone);
        tickets.Add(ticket);
        return ticket;
    }

    private void Step()
    {
        ReplicaEvent[] events = [.. inbox];
        inbox.Clear();
        ReplicaEffects effects = core.Step(clock.Now, events);
        CheckFailure(events, effects.Failure);
        if (Connection is { IsFed: true } connection)
        {
            effects.Forward.ForEach(connection.Send);
            if (core.Round != 0)
            {
                connection.Send(new ReadRound(core.Round, hasReaders));
                hasReaders = false;
            }
        }

        effects.Apply.ForEach(Applier.Give);
        if (effects.Install is { } install)
        {
            Applier.Give(install);
        }

        effects.Discarded.ForEach(one => one.Installation.Dispose());
        effects.Proposals.ForEach(done => Complete(done.Caller, ticket => ticket.Proposed!(done)));
        effects.Reads.ForEach(done => Complete(done.Request.Caller, ticket => ticket.ReadDone!(done)));
        if (effects.Failure is not null || events.Contains(Closing.Instance))
        {
            End(silently: false);
        }
        else if (effects.NextWake != long.MaxValue)
        {
            Wake(Math.Max(clock.ToReal(effects.NextWake), Cluster.Scheduler.Now + Ns.Microsecond));
        }
    }

    /// <summary>O2: an observer fails at the end of the work in which its state went wrong, and for no other reason.</summary>
    private void CheckFailure(ReplicaEvent[] events, Exception? failure)
    {
        long wrongAt = Applier.Machine.WrongAt;
        bool isWrong =
            wrongAt > 0
            && events.Any(one => one is BatchApplied { Batch: { EndsWork: true } batch } && batch.LastIndex >= wrongAt);
        if (isWrong && core.DivergedAt == 0)
        {
            throw new SimulationFailure(
                "wrong-observer",
                $"n{Number} goes on with a wrong state since entry {wrongAt}"
            );
        }

        if (failure is not null && !isWrong)
        {
            throw new SimulationFailure("replica-failed", $"n{Number}: {failure}");
        }

        Cluster.Coverage.Observers.WrongStates += isWrong ? 1 : 0;
    }

    private void Complete(object? caller, Action<Ticket> respond)
    {
        Ticket ticket = (Ticket)caller!;
        if (ticket.IsDone)
        {
            throw new SimulationFailure("completed-twice", $"n{Number} completed a caller twice");
        }

        ticket.IsDone = true;
        respond(ticket);
    }

    private void Wake(long at)
    {
        if (at >= wakeAt)
        {
            return;
        }

        wakeAt = at;
        After(at - Cluster.Scheduler.Now, () =>
        {
            if (wakeAt == at)
            {
                wakeAt = long.MaxValue;
                Post(Awake.Instance);
            }
        });
    }
}
