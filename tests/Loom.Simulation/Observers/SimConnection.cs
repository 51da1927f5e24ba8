using Loom.Raft;
using Loom.Raft.Observers;
using Loom.Raft.Proposals;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;
using Loom.Simulation.Cluster;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Observers;

/// <summary>
/// An observer's end of one connection, from the dial to its close. The product's <see cref="FeedReceiver"/> gets the
/// frames. A correct source sends none that it refuses.
/// </summary>
internal sealed class SimConnection : IFeedReader
{
    private readonly SimObserver observer;
    private readonly SimCluster cluster;
    private readonly FeedPipe requests;
    private readonly FeedPipe feed;
    private readonly bool isFar;
    private MemberId sourceId;
    private long heardAt;
    private bool isEnded;

    public SimConnection(SimObserver observer, SimMember source, SimRandom random)
    {
        (this.observer, Source, cluster) = (observer, source, observer.Cluster);
        isFar = source.Place.Datacenter != observer.Beside.Place.Datacenter;
        long latency = isFar ? cluster.Swarm.Network.WideLatency : cluster.Swarm.Network.LocalLatency;
        requests = new(cluster, random, latency, () => observer.IsCut(observer.Beside, source));
        feed = new(cluster, random, latency, () => observer.IsCut(source, observer.Beside)) { Reader = this };
        heardAt = cluster.Scheduler.Now;
        cluster.Scheduler.After(2 * latency, Subscribe);
        observer.After(SimSource.Heartbeat, Watch);
    }

    public SimMember Source { get; }

    /// <summary>The source has confirmed that it is current.</summary>
    public bool IsFed { get; private set; }

    public bool Reads => observer.Reads;

    public void Take(FrameKind kind, ReadOnlyMemory<byte> body)
    {
        heardAt = cluster.Scheduler.Now;
        cluster.Coverage.Observers.Count(kind, body.Length, isFar);
        if (!IsFed)
        {
            // As in the product, the first heartbeat only ends the dial.
            IsFed = true;
            cluster.Trace.Add(observer.Number, "is fed by n{0} behind {1}", Source.Number, observer.Receiver.Received);
            observer.Post(new SourceChanged(sourceId));
            return;
        }

        try
        {
            observer.Receiver.Take(kind, body, sourceId, SimCluster.ClusterId);
        }
        catch (Exception refusal) when (refusal is WireException or InstallationException)
        {
            throw new SimulationFailure("feed", $"n{observer.Number} refuses n{Source.Number}: {refusal.Message}");
        }
    }

    public void Send(ForwardMessage writes) => requests.Send(FrameKind.Forward, writes, ForwardCodec.Encode);

    public void Send(ReadRound round) => requests.Send(FrameKind.ReadRequest, round, FeedCodec.Encode);

    public void Closed()
    {
        if (!isEnded)
        {
            End(silently: false);
            observer.Disconnected(this);
        }
    }

    public void End(bool silently)
    {
        (isEnded, feed.Reader) = (true, null);
        observer.Receiver.Disconnected();
        if (!silently)
        {
            requests.Close();
        }
    }

    private void Subscribe()
    {
        if (isEnded || !Source.IsUp)
        {
            feed.Close();
            return;
        }

        sourceId = Source.Id;
        Source.Process.Feed!.Accept(requests, feed);
        requests.Send(FrameKind.Subscribe, observer.Receiver.Received, static (writer, after) => writer.Int64(after));
    }

    /// <summary>Leaves a silent source (O1), and tells the source that this observer lives (O6).</summary>
    private void Watch()
    {
        long election = cluster.Swarm.ElectionTimeout;
        long limit = Math.Max(4 * SimSource.Heartbeat, IsFed ? election : 2 * election);
        heardAt = observer.Reads ? Math.Max(heardAt, observer.PausedUntil) : cluster.Scheduler.Now;
        if (cluster.Scheduler.Now - heardAt > limit)
        {
            Closed();
        }

        if (!isEnded)
        {
            requests.Send(FrameKind.Ping, 0, static (_, _) => { });
            observer.After(2 * SimSource.Heartbeat, Watch);
        }
    }
}
