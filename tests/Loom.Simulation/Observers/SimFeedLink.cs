using Loom.Raft;
using Loom.Raft.Consensus;
using Loom.Raft.Observers;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;
using Loom.Simulation.Cluster;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Observers;

/// <summary>A source's end of the connection to one observer, in place of the product's FeedLink and its socket.</summary>
internal sealed class SimFeedLink : IFeedReader
{
    private const long NoCursor = long.MaxValue;
    private const long SilenceLimit = 20 * Ns.Second;

    private readonly SimSource source;
    private readonly SimCluster cluster;
    private readonly FeedPipe requests;
    private readonly FeedPipe feed;
    private readonly SimRandom random;
    private long cursor = NoCursor;
    private long heardAt;
    private bool isFed;
    private bool isHeartbeatDue;
    private bool isRelaying;
    private bool isEnded;

    public SimFeedLink(SimSource source, FeedPipe requests, FeedPipe feed, SimRandom random)
    {
        (this.source, this.requests, this.feed, this.random) = (source, requests, feed, random);
        cluster = source.Member.Cluster;
        heardAt = cluster.Scheduler.Now;
        requests.Reader = this;
        feed.Drained = Send;
    }

    /// <summary>One message of an observer at a time waits in the member's inbox.</summary>
    public bool Reads => !isRelaying && !source.Process.IsPaused;

    private bool HasSpace => feed.Unread < cluster.Swarm.Observers.WindowBytes;

    public void Take(FrameKind kind, ReadOnlyMemory<byte> body)
    {
        heardAt = cluster.Scheduler.Now;
        switch (kind)
        {
            case FrameKind.Subscribe:
                long after = new WireReader(body.Span).Int64();
                cluster.Coverage.Observers.SourceBehind += after > source.Tail.LastIndex ? 1 : 0;
                source.ReadIndex(mayUseLease: false, index => Begin(after, isCurrent: index >= 0));
                break;
            case FrameKind.Forward:
                isRelaying = true;
                IReadOnlyList<ProposalItem> items = ((ForwardProposals)ForwardCodec.Decode(body.Span)).Items;
                source.Process.Post(new RelayRequested(items, SendReceipt, () => isRelaying = false));
                break;
            case FrameKind.ReadRequest:
                ReadRound round = FeedCodec.DecodeRound(body.Span);
                source.ReadIndex(round.MayUseLease, index =>
                    feed.Send(FrameKind.ReadResponse, new ReadResponse(round.RequestId, index), FeedCodec.Encode)
                );
                break;
        }
    }

    public void Closed() => HangUp();

    public void HangUp(bool silently = false)
    {
        (isEnded, isFed, requests.Reader) = (true, false, null);
        source.Remove(this);
        if (!silently)
        {
            feed.Close();
        }
    }

    /// <summary>Once in each heartbeat interval.</summary>
    public void Tick()
    {
        if (cluster.Scheduler.Now - heardAt > SilenceLimit)
        {
            HangUp();
        }
        else if (!source.Tail.Continues(cursor))
        {
            Overrun();
        }

        isHeartbeatDue = true;
        Send();
    }

    /// <summary>Sends what is new, as far as the connection has space.</summary>
    public void Send()
    {
        while (isFed && (isHeartbeatDue || cursor < source.Tail.LastIndex) && HasSpace && !source.Process.IsPaused)
        {
            isHeartbeatDue = false;
            if (source.Tail.After(cursor, cluster.Swarm.Observers.BatchBytes, source.View) is not { } batch)
            {
                Overrun();
                return;
            }

            cursor = batch.Entries is [.., var last] ? last.Index : cursor;
            feed.Send(FrameKind.Feed, batch, FeedCodec.Encode);
        }
    }

    private void Overrun()
    {
        cluster.Coverage.Observers.Overruns++;
        HangUp();
    }

    private void Begin(long after, bool isCurrent)
    {
        if (isEnded || !isCurrent)
        {
            HangUp();
            return;
        }

        isFed = true;
        feed.Send(FrameKind.Feed, new FeedBatch([], 0, source.View), FeedCodec.Encode);
        if (after > 0 && source.Tail.Continues(after))
        {
            cursor = after;
            Send();
        }
        else
        {
            source.Capture(after, Offer);
        }
    }

    private void SendReceipt(ProposalResponse receipt) =>
        feed.Send<ForwardMessage>(
            FrameKind.Forward,
            new ForwardReceipts(MemberId.None, MemberId.None, [receipt]),
            ForwardCodec.Encode
        );

    /// <summary>The entries behind the state travel between its chunks.</summary>
    private void Offer(CapturedSnapshot? captured)
    {
        if (captured is null)
        {
            HangUp();
            return;
        }

        SnapshotOffer offer = SnapshotOffer.Of(captured.State, SnapshotManifestCodec.Encode(captured.Manifest));
        feed.Send(FrameKind.SnapshotOffer, offer, TransferCodec.Encode);
        cursor = captured.Manifest.At.Index;
        SendChunk(captured, TransferPosition.Start);
        Send();
    }

    private void SendChunk(CapturedSnapshot captured, TransferPosition at)
    {
        if (isEnded || !source.Holds(captured))
        {
            HangUp();
            return;
        }

        try
        {
            if ((HasSpace ? SendNext(captured, at) : at) is { } next)
            {
                long pace = random.Between(1, 20) * cluster.Swarm.ElectionTimeout / 400;
                source.Process.After(pace, () => SendChunk(captured, next));
            }
        }
        catch (RaftException)
        {
            // The source's own state was replaced meanwhile.
            HangUp();
        }
    }

    /// <summary>Null: that was the end.</summary>
    private TransferPosition? SendNext(CapturedSnapshot captured, TransferPosition at)
    {
        int bytes = (cluster.Swarm.ChunkBytes / 8) + (20 * cluster.Swarm.MaxValueBytes);
        if (captured.State.Read(at.Cursor, bytes) is not { } chunk)
        {
            feed.Send(FrameKind.SnapshotEnd, new SnapshotEnd(at.Chunks, at.Bytes, at.Hash), TransferCodec.Encode);
            return null;
        }

        feed.Send(FrameKind.SnapshotChunk, chunk, (writer, one) => TransferCodec.Encode(writer, at.Chunks + 1, one));
        return at.After(chunk);
    }
}
