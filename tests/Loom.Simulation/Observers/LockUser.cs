using System.Text;
using Loom.Core.Locks;
using Loom.Raft;
using Loom.Simulation.Cluster;
using Loom.Simulation.Engine;
using Loom.Store.Commands;

namespace Loom.Simulation.Observers;

/// <summary>
/// Competes for one lock through an observer, with the commands of the product's locks. It takes a lease, joins the
/// queue, waits until its replica shows it first, and writes behind the fence. After any error it begins again.
/// <see cref="Checkers.LeaseChecker"/> checks each entry, and that only the first of the queue writes (F1).
/// </summary>
internal sealed class LockUser(SimCluster cluster, SimRandom random, int number)
{
    public const char Queue = 'Q';

    private static readonly RangeQuery Claims = new(KeyRange.Prefix($"{Queue}"));

    private SimObserver observer = null!;
    private long lease = (number + 1) * 1_000_000L;

    private byte[] Key => Encoding.ASCII.GetBytes($"{Queue}{lease:x}");

    public void Start() => cluster.Scheduler.After(random.Tail(cluster.Swarm.ElectionTimeout), Begin);

    private void Begin()
    {
        // In the second phase the cluster must get less work than it can do.
        if (cluster.Network.Calm)
        {
            return;
        }

        if (cluster.Observers.For(number, random) is not { } next)
        {
            Start();
            return;
        }

        observer = next;
        Write(new LeaseGrantCommand(++lease, 1), _ =>
            Write(new PutCommand(new PutOperation(Key, default) { Lease = new LeaseId(lease) }), put =>
                Wait(put.Revision)
            )
        );
    }

    private void Wait(long claim)
    {
        IReadOnlyList<KeyValue> queue = observer.IsUp && !cluster.Network.Calm ? observer.Range(Claims).KeyValues : [];
        if (!queue.Any(pair => pair.CreateRevision.Number == claim))
        {
            Start();
        }
        else if (queue.MinBy(pair => pair.CreateRevision.Number) is { } first && first.Lease.Number != lease)
        {
            // The leader's task of ending leases is not simulated. The entry decides whether this one is due.
            long pause = random.Tail(100 * Ns.Millisecond);
            Write(new LeaseExpireCommand(observer.Term, [first.Lease.Number]), _ =>
                cluster.Scheduler.After(pause, () => Wait(claim))
            );
        }
        else
        {
            Fence fence = new(new FencingToken(0, new Revision(claim), Key));
            Transaction write = fence.Around(new Transaction([], [new PutOperation("F"u8.ToArray(), default)], []));
            Write(new TransactionCommand(write), _ => Write(new LeaseRevokeCommand(lease), _ => Start()));
        }
    }

    private void Write(Command command, Action<Outcome> then)
    {
        long timeout = random.Between(10, 60) * cluster.Swarm.Heartbeat;
        SimMember.Ticket ticket = observer.Propose(CommandWriter.Encode(command), timeout, done =>
            cluster.Scheduler.After(random.Tail(cluster.Swarm.ThinkTime), () =>
            {
                if (done is { Succeeded: true, Result.Outcome.Code: 0 } && observer.IsUp)
                {
                    then(done.Result.Outcome);
                }
                else
                {
                    Start();
                }
            })
        );
        ticket.OnProcessEnd = Start;
    }
}
