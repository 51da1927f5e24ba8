using Loom.Raft.Model;
using Loom.Raft.Replica;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;

namespace Loom.Raft.Observers;

/// <summary>
/// Turns the frames from an observer's sources into events for the observer's loop. The events have no gaps: entries
/// are consecutive, and a snapshot comes before the entries that follow it. Only the receiving thread calls it, except
/// where a comment says otherwise.
/// </summary>
/// <param name="machine">The state machine, which builds the new state from a snapshot.</param>
/// <param name="post">Delivers each event to the loop. It may block.</param>
internal sealed class FeedReceiver(IReplicatedStateMachine machine, Action<ReplicaEvent> post)
{
    /// <summary>
    /// The maximum size of the entries that are held back while a snapshot is still arriving. Beyond it, the observer
    /// starts over.
    /// </summary>
    private static readonly long MostHeldBytes = Math.Min(
        256 << 20,
        GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 8
    );

    private readonly List<FeedBatch> held = [];
    private long heldBytes;
    private InboundSnapshot? inbound;
    private volatile SnapshotProgress? progress;
    private volatile bool awaitsSwitch;
    private volatile Lineage lineage = Lineage.Empty;

    /// <summary>
    /// The terms and restores that have produced what this observer has received. Any thread may read it.
    /// </summary>
    public Lineage Lineage => lineage;

    /// <inheritdoc cref="RaftNodeOptions.OnCopying"/>
    public Action<Lineage>? OnCopying { get; init; }

    /// <summary>
    /// The index of the last entry that the loop was given, in a batch or a snapshot, or 0 if there is none.
    /// </summary>
    public long Received { get; private set; }

    /// <summary>
    /// The progress of the snapshot that is arriving, or null if there is none. Any thread may read it.
    /// </summary>
    public SnapshotProgress? Progress => progress;

    /// <summary>
    /// True until the applier has switched to the last snapshot. The observer must not dial meanwhile, because a new
    /// source may offer another snapshot, and the state machine can receive only one at a time (rule O1).
    /// </summary>
    public bool AwaitsSwitch => awaitsSwitch;

    /// <summary>
    /// Records that the applier has switched to the last snapshot, and has disposed of its installation. Any thread may
    /// call it.
    /// </summary>
    public void Switched() => awaitsSwitch = false;

    /// <summary>Receives from the source until the connection fails. It ends only with an exception.</summary>
    /// <exception cref="InstallationException">A snapshot is damaged, or there is no space for it.</exception>
    public void ReceiveAll(SourceConnection connection, ulong clusterId, SourceClock clock, SourceTimeout timeout)
    {
        timeout.Begin();
        try
        {
            Take(connection.FirstHeartbeat!);
            while (true)
            {
                // A snapshot would start over at the next source, so it gets the longest timeout.
                long waitsSince = clock.Now;
                (FrameKind kind, ReadOnlyMemory<byte> body) = connection.Receive(
                    inbound is null && Received > 0 ? timeout.Current : timeout.Longest
                );
                timeout.Received(waitsSince);
                if (kind == FrameKind.Pong)
                {
                    clock.Take(Pong.Decode(body.Span));
                }
                else if (kind == FrameKind.AppliedRequest)
                {
                    connection.NoteWanted(new WireReader(body.Span).Int64());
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

    /// <summary>Drops an unfinished snapshot, because its connection has ended.</summary>
    public void Disconnected()
    {
        inbound?.Discard();
        Forget();
    }

    /// <summary>
    /// Decodes one message from the member that feeds this observer, and passes its content on to the loop, or to the
    /// snapshot that is arriving. <see cref="ReceiveAll"/> calls it, and so does the simulator, which has no sockets.
    /// </summary>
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

            OnCopying?.Invoke(AppliedSection.LineageOf(manifest.At, manifest.ClusterId));
            IStateInstallation installation = machine.BeginInstall(manifest.At, manifest.Header, offer.Memory);
            inbound = new(source, manifest, installation, offer.EstimatedBytes);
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
        lineage = AppliedSection.LineageOf(whole.Manifest.At, whole.Manifest.ClusterId);
        Received = whole.Manifest.At.Index;
        awaitsSwitch = true;
        post(new SnapshotCollected(whole.Manifest, whole.HandOver()));
        FeedBatch[] behind = [.. held];
        Forget();
        Array.ForEach(behind, Take);
    }

    private void Forget()
    {
        inbound = null;
        progress = null;
        heldBytes = 0;
        held.Clear();
    }
}
