using Loom.Raft.Diagnostics;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Snapshots;

/// <summary>
/// The receiver's side of the snapshot protocol: it sends the request, checks the source's offer, and takes the chunks.
/// What has arrived is kept when a connection breaks, and the next connection resumes there. Only the thread of the
/// <see cref="SnapshotReceiver"/> calls it.
/// </summary>
internal sealed class SnapshotDownload(
    IReceivingReplica replica,
    FetchLimits limits,
    SourceChoice choice,
    Func<long> now,
    ILogger log
)
{
    private InboundSnapshot? inbound;
    private volatile SnapshotProgress? progress;

    /// <summary>The progress of the download, or null if there is none. Any thread may read it.</summary>
    public SnapshotProgress? Progress => progress;

    /// <summary>The member that sends the current download, or null if there is none.</summary>
    public MemberId? Source => inbound?.Source;

    /// <summary>How far the current download of a snapshot has come: its chunks, its bytes and their hash.</summary>
    public TransferPosition Position => inbound?.Position ?? TransferPosition.Start;

    /// <summary>
    /// Returns whether a download is under way whose snapshot is older than <paramref name="minIndex"/>, and so is of
    /// no use.
    /// </summary>
    public bool IsBelow(long minIndex) => inbound is not null && inbound.Manifest.At.Index < minIndex;

    /// <summary>Requests a snapshot on this connection, or resumes the current one, and receives it.</summary>
    /// <returns>The complete snapshot, verified and durable. It is null if the source refused, or if
    /// <paramref name="isCancelled"/> says that the snapshot is no longer needed.</returns>
    public InboundSnapshot? Request(BulkConnection connection, MemberId source, long minIndex, Func<bool> isCancelled)
    {
        SnapshotRequest request = new(minIndex, inbound?.Manifest.Id ?? 0, Position);
        TransferCodec.Encode(connection.Begin(), request);
        connection.Send(FrameKind.SnapshotRequest);
        (FrameKind kind, ReadOnlyMemory<byte> body) = connection.Receive(SnapshotManifestCodec.MaxBytes + 64);
        switch (kind)
        {
            case FrameKind.SnapshotRefusal:
                TakeRefusal(source, TransferCodec.DecodeRefusal(body.Span));
                return null;
            case FrameKind.SnapshotOffer:
                return Receive(
                    connection,
                    TakeOffer(source, minIndex, TransferCodec.DecodeOffer(body.Span)),
                    isCancelled
                );
            default:
                throw Unexpected(kind);
        }
    }

    /// <summary>
    /// Deletes the part of the snapshot that has been downloaded, unless the replica has taken it over.
    /// </summary>
    public void Drop()
    {
        inbound?.Discard();
        inbound = null;
        progress = null;
    }

    private void TakeRefusal(MemberId source, SnapshotRefusal refusal)
    {
        // The source has not noticed yet that our last connection has ended. Keep what has arrived, and retry.
        if (refusal.Reason == RefusalReason.Busy && inbound is not null)
        {
            throw new WireException(refusal.Text);
        }
        log.LogInformation(
            RaftEvents.SnapshotRefused,
            "Member {Source} gives no snapshot: {Reason}",
            source,
            refusal.Text
        );
        Drop();
        choice.Refused(now(), source, refusal);
    }

    private InboundSnapshot TakeOffer(MemberId source, long minIndex, SnapshotOffer offer)
    {
        if (inbound is not null)
        {
            return offer.Manifest.IsEmpty
                ? inbound
                : throw new WireException("another snapshot where one was to be resumed");
        }
        SnapshotManifest manifest = ReadManifest(source, minIndex, offer);
        IStateInstallation? installation = null;
        InstallationException.Guard(() => installation = replica.BeginInstall(manifest, offer.Memory));
        inbound = new InboundSnapshot(source, manifest, installation!, offer.EstimatedBytes);
        log.LogInformation(
            RaftEvents.SnapshotOffered,
            "Member {Source} gives a snapshot of entry {Index}, about {Bytes} bytes",
            source,
            manifest.At.Index,
            offer.EstimatedBytes
        );
        return inbound;
    }

    private SnapshotManifest ReadManifest(MemberId source, long minIndex, SnapshotOffer offer)
    {
        SnapshotManifest manifest;
        try
        {
            manifest = SnapshotManifestCodec.Decode(offer.Manifest.Span);
        }
        catch (InvalidDataException e)
        {
            throw new WireException(e.Message);
        }
        if (manifest.ClusterId != replica.ClusterId)
        {
            throw new WireException(
                $"a snapshot of cluster {manifest.ClusterId:x}, this member belongs to {replica.ClusterId:x}"
            );
        }
        if (manifest.Source != source)
        {
            throw new WireException($"a snapshot captured by {manifest.Source} from {source}");
        }
        return manifest.At.Index >= minIndex
            ? manifest
            : throw new WireException(
                $"a snapshot of entry {manifest.At.Index}, entry {minIndex} or later was asked for"
            );
    }

    private InboundSnapshot? Receive(BulkConnection connection, InboundSnapshot snapshot, Func<bool> isCancelled)
    {
        while (!isCancelled())
        {
            progress = new SnapshotProgress
            {
                SourceId = snapshot.Source,
                ReceivedBytes = snapshot.Position.Bytes,
                EstimatedTotalBytes = Math.Max(snapshot.EstimatedBytes, snapshot.Position.Bytes),
            };
            (FrameKind kind, ReadOnlyMemory<byte> body) = connection.Receive(limits.MaxChunkBytes);
            switch (kind)
            {
                case FrameKind.SnapshotChunk:
                    (long number, StateChunk chunk) = TransferCodec.DecodeChunk(body);
                    snapshot.Take(number, chunk);
                    break;
                case FrameKind.SnapshotEnd:
                    Complete(connection, snapshot, TransferCodec.DecodeEnd(body.Span));
                    return snapshot;
                case FrameKind.SnapshotRefusal:
                    TakeRefusal(snapshot.Source, TransferCodec.DecodeRefusal(body.Span));
                    return null;
                default:
                    throw Unexpected(kind);
            }
        }
        return null;
    }

    private static void Complete(BulkConnection connection, InboundSnapshot snapshot, SnapshotEnd end)
    {
        if (!snapshot.IsWhole(end))
        {
            throw new InstallationException(
                RaftException.Corruption(
                    $"{end.Chunks} chunks were sent and {snapshot.Position.Chunks} arrived, or not the same"
                )
            );
        }
        _ = connection.Begin();
        connection.Send(FrameKind.SnapshotDone);
        connection.Dispose();
        snapshot.Complete();
    }

    private static WireException Unexpected(FrameKind kind) => new($"a frame of kind {(byte)kind} in a snapshot");
}
