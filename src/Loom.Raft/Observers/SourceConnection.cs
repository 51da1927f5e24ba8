using System.Collections.Concurrent;
using System.Net.Sockets;
using Loom.Raft.Proposals;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;

namespace Loom.Raft.Observers;

/// <summary>An observer's connection to its source. One thread receives, and one sends.</summary>
internal sealed class SourceConnection(BulkConnection connection, ChannelSettings channels) : IDisposable
{
    private const long PingInterval = 1_000_000_000;

    // The limit of the send queue. The session's window of writes and the single open read request keep the queue far
    // below it.
    private const int MostWaiting = 4096;

    // In the send queue, this stands for a report of the applied index. The sending thread reads the newest one.
    private static readonly object ReportDue = new();

    private long limit;

    // The index for which bulk work waits at the source, and the applied index of the last report.
    private long wanted;
    private long reported;
    private int isReportQueued;

    // The queue is never disposed of, because the loop may still add to it.
    private BlockingCollection<object> Waiting { get; } = new(MostWaiting);

    public MemberId Source => connection.Peer;

    /// <summary>
    /// The heartbeat with which the source has confirmed the subscription, and which names the leader. It is null until
    /// then.
    /// </summary>
    public FeedBatch? FirstHeartbeat { get; private set; }

    /// <summary>
    /// Asks the source for the entries after an index, and waits until the source has confirmed that it is up to date.
    /// </summary>
    /// <param name="request">What the observer already has.</param>
    /// <returns>True if the source now feeds this observer. False if the source's history has replaced the observer's,
    /// and has all of the observer's writes. The source then sends nothing more.</returns>
    /// <exception cref="WireException">The source refuses this observer.</exception>
    public bool Subscribe(Subscription request)
    {
        FeedCodec.Encode(connection.Begin(), request);
        connection.Send(FrameKind.Subscribe);
        (FrameKind kind, ReadOnlyMemory<byte> body) = connection.Receive(Frame.MaxBody);
        if (kind == FrameKind.NewHistory)
        {
            return false;
        }

        if (kind != FrameKind.Feed)
        {
            throw new WireException(
                kind == FrameKind.SnapshotRefusal
                    ? TransferCodec.DecodeRefusal(body.Span).Text
                    : "it does not begin with a heartbeat"
            );
        }

        FirstHeartbeat = FeedCodec.DecodeBatch(body.Span);
        return true;
    }

    /// <summary>
    /// Waits for the next message from the member that feeds this observer. Its body is valid until the next call.
    /// </summary>
    /// <param name="silence">The nanoseconds without any byte after which the source counts as lost.</param>
    public (FrameKind Kind, ReadOnlyMemory<byte> Body) Receive(long silence)
    {
        if (silence != limit)
        {
            connection.LimitSilence(limit = silence);
        }

        return connection.Receive(
            Math.Max(2 * channels.MaxMessageBytes, SnapshotManifestCodec.MaxBytes) + Frame.MaxBody
        );
    }

    /// <summary>
    /// Queues a message for the source, and never blocks. Each message is sent at most once (rule P3). If the queue is
    /// full, the connection is closed.
    /// </summary>
    /// <param name="message">A <see cref="ForwardMessage"/> or a <see cref="ReadRound"/>.</param>
    public void Send(object message)
    {
        if (!Waiting.TryAdd(message))
        {
            Dispose();
        }
    }

    /// <summary>Notes that bulk work waits until the observer has applied this index (rule P10).</summary>
    public void NoteWanted(long index)
    {
        Volatile.Write(ref wanted, index);
        ReportIfWanted();
    }

    /// <summary>Reports the applied index, unless the source has already heard of the one for which it waits.</summary>
    public void ReportIfWanted()
    {
        if (Volatile.Read(ref reported) < Volatile.Read(ref wanted) && Interlocked.Exchange(ref isReportQueued, 1) == 0)
        {
            Send(ReportDue);
        }
    }

    /// <summary>
    /// Sends the observer's queued messages to its source, and a ping and a report each second, until the connection
    /// ends. The sending thread runs it.
    /// </summary>
    public void SendAll(SourceClock clock, RaftNodeOptions own, Func<AppliedReport> report)
    {
        try
        {
            for (long pingAt = clock.Now; ; )
            {
                long left = pingAt - clock.Now;
                if (left <= 0)
                {
                    pingAt = clock.Now + PingInterval;
                    WireWriter ping = connection.Begin();
                    clock.EncodePing(ping);
                    ping.Int64(own.ErasedRevision());
                    connection.Send(FrameKind.Ping);
                    SendReport(report());
                }
                else if (Waiting.TryTake(out object? next, (int)(left / 1_000_000) + 1))
                {
                    SendQueued(next, report);
                }
            }
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
        {
            Dispose();
        }
    }

    /// <summary>
    /// Closes the connection, from any thread. It also wakes the sending thread, so that it finds the socket closed and
    /// ends.
    /// </summary>
    public void Dispose()
    {
        connection.Dispose();
        _ = Waiting.TryAdd(this);
    }

    private void SendQueued(object message, Func<AppliedReport> report)
    {
        if (message != ReportDue)
        {
            connection.Send(Encode(connection.Begin(), message));
            return;
        }

        // This comes before the index is read, so that an advance after that queues another report.
        _ = Interlocked.Exchange(ref isReportQueued, 0);
        SendReport(report());
    }

    private void SendReport(AppliedReport report)
    {
        Volatile.Write(ref reported, report.Index);
        FeedCodec.Encode(connection.Begin(), report);
        connection.Send(FrameKind.AppliedReport);
    }

    private static FrameKind Encode(WireWriter writer, object? message)
    {
        switch (message)
        {
            case ForwardMessage writes:
                ForwardCodec.Encode(writer, writes);
                return FrameKind.Forward;
            case ReadRound round:
                FeedCodec.Encode(writer, round);
                return FrameKind.ReadRequest;
            default:
                return FrameKind.Ping;
        }
    }
}
