using System.Net.Sockets;
using Loom.Raft.Diagnostics;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Snapshots;

/// <summary>
/// The limits of a <see cref="SnapshotSender"/>, in nanoseconds and bytes (rule S4). Tests shorten them.
/// </summary>
internal sealed record SourceLimits
{
    /// <summary>
    /// The maximum number of captured snapshots that are held for receivers at a time. Each keeps memory that
    /// compaction cannot free.
    /// </summary>
    public int Captures { get; init; } = 2;

    /// <summary>How long a captured snapshot is kept for a receiver whose connection has broken.</summary>
    public long IdleTime { get; init; } = 60_000_000_000;

    /// <summary>How long a captured snapshot may be held for its receiver in total.</summary>
    public long Age { get; init; } = 600_000_000_000;

    /// <summary>
    /// How long to wait for the replica to capture its state. The applier may first have to finish a batch.
    /// </summary>
    public long CaptureTime { get; init; } = 10_000_000_000;

    /// <summary>
    /// The size of a chunk, in bytes. It is chosen so that a chunk with a usual cursor fits into one frame, and its
    /// array stays out of the large object heap.
    /// </summary>
    public int ChunkBytes { get; init; } = 60 * 1024;
}

/// <summary>Sends this member's state to members that need a snapshot (rule S4).</summary>
/// <remarks>
/// It captures the state, and streams it in chunks while the member goes on applying and serving. If a connection
/// breaks, it keeps the capture for a while, so that the receiver can resume. It serves at most two receivers at a
/// time, each on the thread of its own connection.
/// </remarks>
internal sealed class SnapshotSender(
    ISnapshotOrigin origin,
    SnapshotPace pace,
    SourceLimits limits,
    Func<long> now,
    ILogger log
)
{
    // This is larger than any request. The cursor in a request is as long as a key, and only the size of a proposal
    // limits a key.
    private const int MaxRequestBytes = 68 * 1024 * 1024;

    private readonly object gate = new();
    private readonly List<OutboundSnapshot> outbound = [];
    private bool closing;

    /// <summary>The number of captured snapshots that are being sent, or are kept for a receiver to resume.</summary>
    public int Held
    {
        get
        {
            lock (gate)
            {
                return outbound.Count;
            }
        }
    }

    /// <summary>
    /// Sends a snapshot to the member that has opened this connection, until the connection ends. If the transfer is
    /// incomplete, the call returns only when another connection has resumed it, or its captured state is released.
    /// </summary>
    public void Serve(BulkConnection connection)
    {
        OutboundSnapshot? snapshot = null;
        bool done = false;
        try
        {
            SnapshotRequest request = ReceiveRequest(connection);
            SnapshotRefusal? refusal = Admit(connection.Peer, request, out snapshot);
            done = snapshot is null ? Refuse(connection, refusal!) : Give(connection, snapshot, request);
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
        {
            log.LogInformation(
                RaftEvents.SnapshotConnectionEnded,
                "The snapshot connection of {Peer} ended at {Bytes} bytes: {Reason}",
                connection.Peer,
                snapshot?.Position.Bytes ?? 0,
                e.Message
            );
        }
        finally
        {
            connection.Dispose();
            if (snapshot is not null)
            {
                Leave(snapshot, done);
            }
        }
    }

    /// <summary>Stops all transfers, and waits until no capture is held, so that the state machine can close.</summary>
    /// <returns>False if a capture is still held at the deadline <paramref name="until"/>, because a thread is stuck in
    /// the state machine.</returns>
    public bool Close(long until)
    {
        lock (gate)
        {
            closing = true;
            Monitor.PulseAll(gate);
            while (outbound.Count > 0 && now() < until)
            {
                Monitor.Wait(gate, 10);
            }
            return outbound.Count == 0;
        }
    }

    private static SnapshotRequest ReceiveRequest(BulkConnection connection)
    {
        (FrameKind kind, ReadOnlyMemory<byte> body) = connection.Receive(MaxRequestBytes);
        if (kind != FrameKind.SnapshotRequest)
        {
            throw new WireException($"a frame of kind {(byte)kind} where a snapshot request belongs");
        }
        return TransferCodec.DecodeRequest(body.Span);
    }

    /// <summary>
    /// Finds the captured snapshot whose transfer the request resumes, or makes room for a new one. Returns the
    /// refusal, or null if the request is admitted.
    /// </summary>
    private SnapshotRefusal? Admit(MemberId receiver, SnapshotRequest request, out OutboundSnapshot? snapshot)
    {
        snapshot = null;
        OutboundSnapshot? given = null;
        lock (gate)
        {
            OutboundSnapshot? before = outbound.Find(o => o.Receiver == receiver);
            // The receiver's previous connection is dead, or it would not have opened another. The thread of that
            // connection will notice in a moment.
            for (int tries = 0; before is { Sending: true } && !closing && tries < 200; tries++)
            {
                Monitor.Wait(gate, 10);
                before = outbound.Find(o => o.Receiver == receiver);
            }
            if (closing)
            {
                return new SnapshotRefusal(RefusalReason.Closing, "the member is closing");
            }
            if (before is { Sending: true })
            {
                return new SnapshotRefusal(
                    RefusalReason.Busy,
                    "the last transfer to the same member has not ended yet"
                );
            }
            if (request.Resume != 0)
            {
                return Resume(before, request, out snapshot);
            }
            if (origin.Refuse(request.MinIndex) is { } refusal)
            {
                return refusal;
            }
            given = before
                ?? (outbound.Count < limits.Captures ? null : outbound.Where(o => !o.Sending).MinBy(o => o.IdleSince));
            if (given is null && outbound.Count >= limits.Captures)
            {
                return new SnapshotRefusal(
                    RefusalReason.Busy,
                    $"it gives snapshots to {outbound.Count} members already"
                );
            }
            if (given is not null)
            {
                given.Sending = true;
            }
            outbound.Add(snapshot = new OutboundSnapshot(receiver, now()));
        }
        if (given is not null)
        {
            Drop(given);
        }
        return null;
    }

    private static SnapshotRefusal? Resume(
        OutboundSnapshot? kept,
        SnapshotRequest request,
        out OutboundSnapshot? snapshot
    )
    {
        snapshot = null;
        if (kept?.Captured is not { } captured || captured.Manifest.Id != request.Resume)
        {
            return new SnapshotRefusal(RefusalReason.Unknown, "that snapshot is not kept here any more");
        }
        if (!kept.ReturnTo(request.Position))
        {
            return new SnapshotRefusal(
                RefusalReason.Unknown,
                $"chunk {request.Position.Chunks} of that snapshot was not sent like that from here"
            );
        }
        kept.Sending = true;
        snapshot = kept;
        return null;
    }

    /// <summary>
    /// Captures the state unless the transfer is resumed, and sends it. Returns true when the transfer has succeeded or
    /// was refused, so that the capture is no longer needed.
    /// </summary>
    private bool Give(BulkConnection connection, OutboundSnapshot snapshot, SnapshotRequest request)
    {
        bool resumed = snapshot.Captured is not null;
        snapshot.Captured ??= Capture();
        if (snapshot.Captured is not { } captured)
        {
            return Refuse(connection, new SnapshotRefusal(RefusalReason.Failed, "the state could not be captured"));
        }
        try
        {
            // The first use of the manifest encodes the state's header, which may fail for lack of memory.
            byte[] manifest = resumed ? [] : SnapshotManifestCodec.Encode(captured.Manifest);
            TransferCodec.Encode(connection.Begin(), SnapshotOffer.Of(captured.State, manifest));
        }
        catch (Exception e)
        {
            return RefuseUnreadable(connection, e);
        }
        if (captured.Manifest.At.Index < request.MinIndex)
        {
            return Refuse(
                connection,
                new SnapshotRefusal(
                    RefusalReason.TooOld,
                    $"its state stands at entry {captured.Manifest.At.Index}, entry {request.MinIndex} or later is needed"
                )
            );
        }
        log.LogInformation(
            RaftEvents.SnapshotSending,
            "Member {Peer} is given the state of entry {Index}, from byte {From} of about {Bytes}",
            connection.Peer,
            captured.Manifest.At.Index,
            snapshot.Position.Bytes,
            captured.State.EstimatedBytes
        );
        connection.Send(FrameKind.SnapshotOffer);
        return Stream(connection, snapshot, captured.State);
    }

    private bool Stream(BulkConnection connection, OutboundSnapshot snapshot, IStateSnapshot state)
    {
        while (true)
        {
            if (now() - snapshot.Since > limits.Age)
            {
                return Refuse(
                    connection,
                    new SnapshotRefusal(RefusalReason.Expired, "the snapshot has been held for as long as one may be")
                );
            }
            StateChunk? chunk;
            try
            {
                chunk = state.Read(snapshot.Position.Cursor, limits.ChunkBytes);
            }
            catch (Exception e)
            {
                // The state is damaged, or compaction has invalidated the capture. In either case nothing more can be
                // sent.
                return RefuseUnreadable(connection, e);
            }
            if (chunk is null)
            {
                return End(connection, snapshot);
            }
            snapshot.Advance(chunk);
            TransferCodec.Encode(connection.Begin(), snapshot.Position.Chunks, chunk);
            connection.Send(FrameKind.SnapshotChunk);
            Pause(pace.Spend(now(), chunk.Bytes.Length + chunk.Cursor.Length));
        }
    }

    private bool End(BulkConnection connection, OutboundSnapshot snapshot)
    {
        TransferPosition position = snapshot.Position;
        TransferCodec.Encode(connection.Begin(), new SnapshotEnd(position.Chunks, position.Bytes, position.Hash));
        connection.Send(FrameKind.SnapshotEnd);
        // Until the receiver confirms the end, the last chunks may still be lost with the connection.
        (FrameKind kind, _) = connection.Receive(0);
        if (kind != FrameKind.SnapshotDone)
        {
            throw new WireException($"a frame of kind {(byte)kind} where a snapshot is acknowledged");
        }
        log.LogInformation(
            RaftEvents.SnapshotSent,
            "Member {Peer} has the whole snapshot: {Chunks} chunks, {Bytes} bytes in {Seconds:F1} s",
            connection.Peer,
            position.Chunks,
            position.Bytes,
            (now() - snapshot.Since) / 1e9
        );
        return true;
    }

    /// <summary>
    /// Ends a transfer whose state cannot be read. Reading has changed nothing, so this member goes on. If it ended too, a
    /// receiver that asks one member after the other would end them all.
    /// </summary>
    private bool RefuseUnreadable(BulkConnection connection, Exception error)
    {
        log.LogError(
            RaftEvents.SnapshotReadFailed,
            error,
            "Reading the snapshot for member {Peer} failed",
            connection.Peer
        );
        return Refuse(
            connection,
            new SnapshotRefusal(RefusalReason.Failed, $"reading its state failed: {error.Message}")
        );
    }

    private static bool Refuse(BulkConnection connection, SnapshotRefusal refusal)
    {
        TransferCodec.Encode(connection.Begin(), refusal);
        connection.Send(FrameKind.SnapshotRefusal);
        return true;
    }

    /// <summary>
    /// Asks the replica to capture a snapshot of its state, and waits for it. Returns null if none comes in time. A
    /// capture that arrives too late is disposed of.
    /// </summary>
    private CapturedSnapshot? Capture()
    {
        long until = now() + limits.CaptureTime;
        CapturedSnapshot? result = null;
        bool responded = false,
            abandoned = false;
        origin.Capture(captured =>
        {
            lock (gate)
            {
                if (abandoned)
                {
                    captured?.State.Dispose();
                }
                else
                {
                    result = captured;
                    responded = true;
                }
                Monitor.PulseAll(gate);
            }
        });
        lock (gate)
        {
            while (!responded && !closing && now() < until)
            {
                Monitor.Wait(gate, 100);
            }
            abandoned = !responded;
            return result;
        }
    }

    private void Pause(long nanoseconds)
    {
        if (nanoseconds <= 0)
        {
            return;
        }
        lock (gate)
        {
            long until = now() + nanoseconds;
            while (!closing && now() is var at && at < until)
            {
                Monitor.Wait(gate, (int)Math.Max(1, (until - at) / 1_000_000));
            }
            if (closing)
            {
                throw new IOException("this member is closing");
            }
        }
    }

    /// <summary>
    /// Cleans up after a connection on which a snapshot was sent has ended. If the transfer is incomplete, this thread
    /// first waits until the receiver's next connection takes the captured state over, or until the capture expires.
    /// </summary>
    private void Leave(OutboundSnapshot snapshot, bool done)
    {
        lock (gate)
        {
            snapshot.Sending = false;
            snapshot.IdleSince = now();
            Monitor.PulseAll(gate);
            long until = Math.Min(snapshot.IdleSince + limits.IdleTime, snapshot.Since + limits.Age);
            while (
                !done && !closing && snapshot.Captured is not null && IsIdle(snapshot) && now() is var at && at < until
            )
            {
                Monitor.Wait(gate, (int)Math.Clamp((until - at) / 1_000_000, 1, 1000));
            }
            if (!IsIdle(snapshot))
            {
                return;
            }
            snapshot.Sending = true;
        }
        Drop(snapshot);
    }

    private bool IsIdle(OutboundSnapshot one) => !one.Sending && outbound.Contains(one);

    /// <summary>
    /// Releases a capture that this thread has marked as its own. It disposes of the state outside the lock, because
    /// the state machine may be in the middle of a batch, and the consensus loop must never wait for that.
    /// </summary>
    private void Drop(OutboundSnapshot one)
    {
        one.Captured?.State.Dispose();
        lock (gate)
        {
            _ = outbound.Remove(one);
            Monitor.PulseAll(gate);
        }
    }
}
