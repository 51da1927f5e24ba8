using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Simulation.Engine;
using Loom.Simulation.History;
using Loom.Store.Reads;

namespace Loom.Simulation.Cluster;

/// <summary>
/// One caller with one call at a time, as an application beside a member: mostly it talks to its own member, elsewhere
/// when that is down.
/// After NotApplied it tries the same thing again (as a new write, with new values: the old ones must never appear);
/// after Unknown never.
/// </summary>
internal sealed class SimClient
{
    private readonly SimCluster cluster;
    private readonly Workload workload;
    private readonly SimRandom random;
    private readonly int number;
    private readonly int home;
    private bool once;
    private ClientOperation? running;
    private ClientOperation? refused;

    public SimClient(SimCluster cluster, Workload workload, SimRandom random, int number, int home)
    {
        this.cluster = cluster;
        this.workload = workload;
        this.random = random;
        this.number = number;
        this.home = home;
    }

    /// <summary>It calls observers, and no member.</summary>
    public bool CallsObservers { get; init; }

    public bool IsIdle => running is null;

    public void Start() => cluster.Scheduler.After(random.Between(0, 200 * Ns.Millisecond), Next);

    /// <summary>One linearizable read, and no more.</summary>
    public ClientOperation ReadOnce(ISimReplica member)
    {
        once = true;
        ClientOperation read = workload.ReadOne(number, member);
        Run(member, read);
        return read;
    }

    private void Next()
    {
        if (once || cluster.WorkloadEnded)
        {
            return;
        }

        ISimReplica? member = CallsObservers ? cluster.Observers.For(number, random) : PickMember();
        if (member is not { IsUp: true })
        {
            cluster.Scheduler.After(Think() + (10 * Ns.Millisecond), Next);
            return;
        }

        ClientOperation operation =
            refused is not null && random.Chance(0.8)
                ? workload.Again(refused, number, member)
                : workload.Draw(random, number, member);
        refused = null;
        Run(member, operation);
    }

    private SimMember PickMember()
    {
        SimMember member = cluster.Members[random.Chance(0.1) ? random.Below(cluster.Members.Count) : home];
        return member.IsUp ? member : cluster.Members[random.Below(cluster.Members.Count)];
    }

    /// <summary>
    /// In the second phase what is asked for must be less than what can be done: with a window of one append, which
    /// carries one entry, a member beyond the quorum that is behind stays behind while clients keep every round trip
    /// busy. So they take turns then.
    /// </summary>
    private long Think()
    {
        long time = random.Tail(cluster.Swarm.ThinkTime);
        return cluster.Network.Calm && cluster.Swarm.InflightMessages == 1
            ? (time + cluster.Network.WideRoundTrip) * cluster.Clients.Count
            : time;
    }

    private void Run(ISimReplica member, ClientOperation operation)
    {
        cluster.History.Add(operation);
        running = operation;
        cluster.Trace.Add(
            member.Number,
            operation.IsWrite ? "client {0} writes #{1}" : "client {0} reads #{1}",
            number,
            operation.Id
        );
        if (operation.IsLocalRead)
        {
            Finish(operation, ReadHere(member, operation) ? OperationStatus.Acknowledged : OperationStatus.NotApplied);
            return;
        }

        long timeout = random.Between(2, 60) * cluster.Swarm.Heartbeat;
        if (operation.IsWrite)
        {
            Await(
                member,
                operation,
                timeout,
                member.Propose(workload.Encode(operation), timeout, completion => Completed(operation, completion))
            );
        }
        else if (TakeReadLease(member, operation) is { } lease)
        {
            ReadByLease(member, operation, timeout, lease);
        }
        else
        {
            Await(member, operation, timeout, ReadBarrier(member, operation, timeout));
        }
    }

    /// <summary>As StoreReplica does it. Some reads ask for the whole state, as a barrier does, and the others for their keys.</summary>
    private ReadLease? TakeReadLease(ISimReplica member, ClientOperation operation)
    {
        LeasedKeys leased = new(member.ReadLeaseScope);
        if (leased.IsWholeState || random.Chance(0.2))
        {
            ReadLease? whole = member.TakeReadLease();
            operation.IsNarrow = whole is not null && leased.IsWholeState && random.Chance(0.7);
            return whole;
        }

        if (!new ReadScope(Workload.RangeOf(operation)).IsWithin(leased))
        {
            cluster.Coverage.ReadsOutsidePrefixes++;
            return null;
        }

        ReadLease? lease = member.TakeReadLease(leased.Text);
        operation.IsNarrow = lease is not null;
        cluster.Coverage.ReadsInsidePrefixes += lease is null ? 0 : 1;
        return lease;
    }

    /// <summary>As StoreReplica does it. The reader's thread may pause for any time after it has checked the clock.</summary>
    private void ReadByLease(ISimReplica member, ClientOperation operation, long timeout, ReadLease lease)
    {
        long index = (operation.IsNarrow ? new ReadScope(Workload.RangeOf(operation)) : default).IndexBy(lease);
        int life = member.Life;
        long pause = random.Chance(0.02) ? random.Tail(cluster.Swarm.ReadLeaseDuration) : Ns.Microsecond;
        cluster.Scheduler.After(pause, () =>
        {
            if (!member.IsUp || member.Life != life)
            {
                Finish(operation, OperationStatus.NotApplied);
            }
            else if (index == 0)
            {
                cluster.Coverage.LeaseReads++;
                Finish(
                    operation,
                    ReadHere(member, operation) ? OperationStatus.Acknowledged : OperationStatus.NotApplied
                );
            }
            else
            {
                cluster.Coverage.LeaseWaits++;
                Await(
                    member,
                    operation,
                    timeout,
                    member.ReadBarrier(
                        timeout,
                        completion => Completed(member, operation, completion),
                        (lease.Term, index)
                    )
                );
            }
        });
    }

    private void Await(ISimReplica member, ClientOperation operation, long timeout, SimMember.Ticket ticket)
    {
        ticket.OnProcessEnd = () =>
            Finish(operation, operation.IsWrite ? OperationStatus.Unknown : OperationStatus.NotApplied);
        if (random.Chance(0.03))
        {
            cluster.Scheduler.After(random.Tail(timeout / 4), () => member.Abandon(ticket));
        }
    }

    /// <summary>False: a value has no copy that the member can reach now (S9).</summary>
    private bool TryRead(ISimReplica member, ClientOperation operation)
    {
        try
        {
            workload.Read(member, operation);
            return true;
        }
        catch (LoomException refusal) when (cluster.MayMeetDamage(refusal))
        {
            return false;
        }
    }

    /// <summary>False: the member has no state yet, and says so (S4).</summary>
    private bool ReadHere(ISimReplica member, ClientOperation operation)
    {
        try
        {
            return TryRead(member, operation);
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.NotInitialized)
        {
            return false;
        }
    }

    /// <summary>
    /// R1, seen from above: whatever anybody knew to be committed when the barrier was asked for is applied here when
    /// it holds.
    /// </summary>
    private SimMember.Ticket ReadBarrier(ISimReplica member, ClientOperation operation, long timeout)
    {
        long committed = cluster.Checker.HighestCommit;
        return member.ReadBarrier(timeout, completion =>
        {
            if (completion.Succeeded && member.Applied < committed)
            {
                throw new SimulationFailure(
                    "stale-barrier",
                    $"a barrier holds on n{member.Number} at {member.Applied}, but {committed} was committed when it was asked for: {operation}"
                );
            }

            Completed(member, operation, completion);
        });
    }

    private void Completed(ClientOperation operation, ProposalCompletion completion)
    {
        if (completion.Succeeded)
        {
            workload.TakeResult(operation, completion.Result);
            Finish(operation, OperationStatus.Acknowledged);
        }
        else
        {
            operation.Error = completion.Error.ToString();
            Finish(
                operation,
                completion.Known == WriteOutcome.NotApplied ? OperationStatus.NotApplied : OperationStatus.Unknown
            );
        }
    }

    private void Completed(ISimReplica member, ClientOperation operation, ReadCompletion completion)
    {
        if (completion.Succeeded && TryRead(member, operation))
        {
            Finish(operation, OperationStatus.Acknowledged);
        }
        else
        {
            operation.Error = completion.Error.ToString();
            Finish(operation, OperationStatus.NotApplied);
        }
    }

    private void Finish(ClientOperation operation, OperationStatus status)
    {
        if (running != operation)
        {
            return;
        }

        running = null;
        operation.Return = cluster.Scheduler.Now;
        operation.Status = status;
        cluster.ApplyLog.CheckOutcome(operation);
        refused = status == OperationStatus.NotApplied && operation.IsWrite ? operation : null;
        cluster.Trace.Add(
            operation.Member,
            status switch
            {
                OperationStatus.Acknowledged => "client {0} #{1} acknowledged at revision {2}",
                OperationStatus.NotApplied => "client {0} #{1} not applied",
                _ => "client {0} #{1} unknown",
            },
            number,
            operation.Id,
            operation.Revision
        );
        cluster.Scheduler.After(Think(), Next);
    }
}
