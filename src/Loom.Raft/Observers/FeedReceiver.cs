using Loom.Raft.Model;
using Loom.Raft.Replica;
using Loom.Raft.Sessions;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;

namespace Loom.Raft.Observers;

/// <summary>
/// Turns what an observer's sources send into events of its loop, without a gap: entries, and a snapshot before the
/// entries that follow it. Only the receiving thread is in here.
/// </summary>
/// <param name="machine">Collects a snapshot.</param>
/// <param name="post">Gets each event. It may wait.</param>
internal sealed class FeedReceiver(IReplicatedStateMachine machine, Action<ReplicaEvent> post)
{
    /// <summary>Of the entries that come beside a snapshot. With more, the observer begins again.</summary>
    private const long MostHeldBytes = 256 << 20;

    private readonly List<FeedBatch> held = [];
    private long heldBytes;
    private InboundSnapshot? inbound;
    private volatile SnapshotProgress? progress;
    private volatile bool awaitsSwitch;
    private volatile Lineage lineage = Lineage.Empty;

    /// <summary>Of what was received, or of the history that is to replace it. Any thread may look.</summary>
    public Lineage Lineage => lineage;

    /// <summary>The last entry that the loop was given, in a batch or a snapshot. 0: none.</summary>
    public long Received { get; private set; }

    /// <summary>Any thread may look. Null: no snapshot is on its way in.</summary>
    public SnapshotProgress? Progress => progress;

    /// <summary>The machine collects one snapshot at a time, and a new source may offer one. So no dial may begin now (O1).</summary>
    public bool AwaitsSwitch => awaitsSwitch;

    /// <summary>The applier has switched to the last snapshot, and has disposed of its installation. Any thread.</summary>
    public void Switched() => awaitsSwitch = false;

    /// <summary>What was received counts no more. The next source must be of this history, and sends a state.</summary>
    public void Restart(Lineage next) => (Received, lineage) = (0, next);

    /// <summary>Ends only with an exception.</summary>
    /// <exception cref="InstallationException">The snapshot is damaged, or has no space here.</exception>
    public void ReceiveAll(SourceConnection connection, ulong clusterId, SourceClock clock, SourceTimeout timeout)
    {
        timeout.Begin();
        try
        {
            Take(connection.FirstHeartbeat!);
            while (true)
            {
                // A snapshot would begin again at the next source, so it gets all the time.
                long waitsSince = clock.Now;
                (FrameKind kind, ReadOnlyMemory<byte> body) = connection.Receive(
                    inbound is null && Received > 0 ? timeout.Current : timeout.Longest
                );
                timeout.Received(waitsSince);
                if (kind == FrameKind.Pong)
                {
                    clock.Take(Pong.Decode(body.Span));
                }
                else
                {
                    Take(kind, body, connection.Source, clusterId);
                }
            }
        }
        finally
        {
            Disconnected();
        }
    }

    /// <summary>Drops the snapshot that the connection had not finished.</summary>
    public void Disconnected()
    {
        inbound?.Discard();
        Forget();
    }

    /// <summary>One step of <see cref="ReceiveAll"/>. The simulator has no socket, and calls it for each frame.</summary>
    public void Take(FrameKind kind, ReadOnlyMemory<byte> body, MemberId source, ulong clusterId)
    {
        switch (kind)
        {
            case FrameKind.Feed:
                Take(FeedCodec.DecodeBatch(body.Span));
                break;
            case FrameKind.Forward:
                post(new PeerForward(ForwardCodec.Decode(body.Span)));
                break;
            case FrameKind.ReadResponse:
                post(new ReadIndexReceived(FeedCodec.DecodeResponse(body.Span)));
                break;
            case FrameKind.SnapshotOffer when inbound is null:
                Begin(TransferCodec.DecodeOffer(body.Span), source, clusterId);
                break;
            case FrameKind.SnapshotChunk when inbound is not null:
                (long number, StateChunk chunk) = TransferCodec.DecodeChunk(body);
                inbound.Take(number, chunk);
                progress = new()
                {
                    SourceId = source,
                    ReceivedBytes = inbound.Position.Bytes,
                    EstimatedTotalBytes = Math.Max(inbound.EstimatedBytes, inbound.Position.Bytes),
                };
                break;
            case FrameKind.SnapshotEnd when inbound?.IsWhole(TransferCodec.DecodeEnd(body.Span)) == true:
                Complete(inbound);
                break;
            default:
                throw new WireException($"an unexpected frame of kind {(byte)kind}");
        }
    }

    private void Take(FeedBatch batch)
    {
        if (batch.Entries.Count > 0 && inbound is not null)
        {
            heldBytes += batch.Bytes;
            held.Add(
                heldBytes <= MostHeldBytes
                    ? batch
                    : throw new IOException("the cluster writes faster than its snapshot arrives")
            );
            return;
        }

        if (batch.Entries is [var first, ..] && (Received == 0 || first.Index > Received + 1))
        {
            throw new WireException($"entry {first.Index} does not follow entry {Received}");
        }

        Received = batch.Entries is [.., var last] ? Math.Max(Received, last.Index) : Received;
        lineage = lineage.After(batch.Entries);
        post(batch);
    }

    private void Begin(SnapshotOffer offer, MemberId source, ulong clusterId)
    {
        InstallationException.Guard(() =>
        {
            SnapshotManifest manifest = SnapshotManifestCodec.Decode(offer.Manifest.Span);
            if (manifest.ClusterId != clusterId || manifest.At.Index <= Received)
            {
                throw new WireException($"a snapshot of entry {manifest.At.Index} of cluster {manifest.ClusterId:x}");
            }

            inbound = new(source, manifest, machine.BeginInstall(manifest.At, manifest.Header), offer.EstimatedBytes);
        });
        progress = new SnapshotProgress
        {
            SourceId = source,
            ReceivedBytes = 0,
            EstimatedTotalBytes = offer.EstimatedBytes,
        };
    }

    private void Complete(InboundSnapshot whole)
    {
        whole.Complete();
        _ = AppliedSection.Decode(whole.Manifest.At.Section.Span, new SessionTable(), out Lineage kept);
        lineage = kept with { Cluster = whole.Manifest.ClusterId, Index = whole.Manifest.At.Index };
        (Received, awaitsSwitch) = (whole.Manifest.At.Index, true);
        post(new SnapshotCollected(whole.Manifest, whole.HandOver()));
        FeedBatch[] behind = [.. held];
        Forget();
        Array.ForEach(behind, Take);
    }

    private void Forget()
    {
        (inbound, progress, heldBytes) = (null, null, 0);
        held.Clear();
    }
}
