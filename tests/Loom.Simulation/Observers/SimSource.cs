using Loom.Raft;
using Loom.Raft.Observers;
using Loom.Raft.Replica;
using Loom.Raft.Snapshots;
using Loom.Simulation.Cluster;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Observers;

/// <summary>
/// A member's process as the source of observers, in place of the host's feed. The tail, the relay, the read barrier
/// and the captures are the product's. It feeds only while it can confirm that it is current (O1).
/// </summary>
internal sealed class SimSource(SimMember member, MemberProcess process, SimRandom random)
{
    public const long Heartbeat = 250 * Ns.Millisecond;

    private const int MostObservers = 1024;
    private const int MostCaptures = 2;

    private readonly SimCluster cluster = member.Cluster;
    private readonly List<SimFeedLink> links = [];
    private readonly List<CapturedSnapshot> captures = [];
    private readonly List<Action<CapturedSnapshot?>> awaitCapture = [];
    private bool isSendDue;
    private bool isWatching;
    private long checkAt;

    public SimMember Member => member;

    public MemberProcess Process => process;

    public FeedTail Tail { get; } = new();

    public SourceView View => new(process.Core.Term, process.Core.Leader, Tail.LastIndex, process.Core.ClusterTime);

    public void Applied(IReadOnlyList<Entry> entries, UInt128 hash)
    {
        // A short tail is a fault, and ends with the others.
        Tail.MostBytes = cluster.Network.Calm ? FeedTail.FeedingBytes : cluster.Swarm.Observers.TailBytes;
        Tail.Add(entries, hash);
        if (links.Count > 0 && !isSendDue)
        {
            isSendDue = true;
            process.After(random.Tail(200 * Ns.Microsecond), () =>
            {
                isSendDue = false;
                Array.ForEach([.. links], link => link.Send());
            });
        }
    }

    /// <summary>The member's state has jumped to this index.</summary>
    public void Installed(long index)
    {
        cluster.Coverage.Observers.SourceJumps += links.Count;
        Tail.Restart(index);
    }

    public void Accept(FeedPipe requests, FeedPipe feed)
    {
        if (member.Setup.IsOld || process.Core.NoQuorum(process.Clock.Now) || links.Count >= MostObservers)
        {
            feed.Close();
            return;
        }

        links.Add(new SimFeedLink(this, requests, feed, random));
        if (!isWatching)
        {
            isWatching = true;
            process.After(Heartbeat, Tick);
        }
    }

    public void Remove(SimFeedLink link) => links.Remove(link);

    /// <summary>Only the kernel of a machine that still has power closes the sockets.</summary>
    public void End(MemberEnd how)
    {
        Array.ForEach([.. links], link => link.HangUp(silently: how == MemberEnd.PowerCut));
        captures.ForEach(captured => captured.State.Dispose());
    }

    /// <summary>Gives the read index once this member has applied it, or -1.</summary>
    public void ReadIndex(bool mayUseLease, Action<long> respond)
    {
        (long Term, long Index) leased = default;
        if (mayUseLease && member.TakeReadLease() is { } lease)
        {
            if (lease.Index <= lease.Applied)
            {
                cluster.Coverage.Observers.LeaseRounds++;
                respond(lease.Index);
                return;
            }

            leased = (lease.Term, lease.Index);
        }

        SimMember.Ticket ticket = member.ReadBarrier(
            3 * cluster.Swarm.ElectionTimeout,
            read => process.After(0, () => respond(read.Succeeded ? read.Index : -1)),
            leased
        );
        ticket.OnProcessEnd = static () => { };
    }

    /// <summary>Observers that start together share a capture (O6). Null: the member gives no state now.</summary>
    public void Capture(long after, Action<CapturedSnapshot?> give)
    {
        if (
            captures is [.., var newest]
            && newest.Manifest.At.Index > after
            && Tail.Continues(newest.Manifest.At.Index)
        )
        {
            give(newest);
            return;
        }

        awaitCapture.Add(captured =>
        {
            if (captured is null)
            {
                give(null);
            }
            else
            {
                Capture(after, give);
            }
        });
        if (awaitCapture.Count == 1)
        {
            process.Post(new CaptureRequested(captured => process.After(0, () => Captured(captured))));
        }
    }

    public bool Holds(CapturedSnapshot captured) => captures.Contains(captured);

    private void Captured(CapturedSnapshot? captured)
    {
        if (captured is not null)
        {
            cluster.Coverage.Observers.Captures++;
            captures.Add(captured);
        }

        if (captures.Count > MostCaptures)
        {
            captures[0].State.Dispose();
            captures.RemoveAt(0);
        }

        Action<CapturedSnapshot?>[] waiting = [.. awaitCapture];
        awaitCapture.Clear();
        Array.ForEach(waiting, give => give(captured));
    }

    private void Tick()
    {
        Array.ForEach([.. links], link => link.Tick());
        CheckCurrent();
        isWatching = links.Count > 0;
        if (isWatching)
        {
            process.After(Heartbeat, Tick);
        }
    }

    private void CheckCurrent()
    {
        if (cluster.Scheduler.Now < checkAt || Mutations.On("O1-source-checks-only-once"))
        {
            return;
        }

        checkAt = long.MaxValue;
        ReadIndex(mayUseLease: false, index =>
        {
            checkAt = cluster.Scheduler.Now + cluster.Swarm.ElectionTimeout;
            if (index < 0)
            {
                bool isRemoved = cluster.Checker.Membership.Newest.Configuration.Find(member.Id) is null;
                cluster.Coverage.Observers.SourceRemoved += isRemoved ? links.Count : 0;
                Array.ForEach([.. links], link => link.HangUp());
            }
        });
    }
}
