using System.Collections.Concurrent;
using System.Net.Sockets;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;

namespace Loom.Raft.Observers;

/// <summary>An observer's connection to its source. One thread receives, and one sends.</summary>
internal sealed class SourceConnection(BulkConnection connection, ChannelSettings channels) : IDisposable
{
    private const long PingInterval = 1_000_000_000;

    // The session's window and the one round of reads keep it far below this.
    private const int MostWaiting = 4096;

    private long limit;

    // Never disposed of: the loop may still add to it.
    private BlockingCollection<object> Waiting { get; } = new(MostWaiting);

    public MemberId Source => connection.Peer;

    /// <summary>The source's confirmation, which names the leader. Null: the source does not feed yet.</summary>
    public FeedBatch? FirstHeartbeat { get; private set; }

    /// <summary>Asks for the entries behind an index, and waits until the source has confirmed that it is current.</summary>
    /// <param name="request">What the observer has.</param>
    /// <returns>Null: the source feeds. Otherwise it sends nothing, and has this history in place of the observer's.</returns>
    public Lineage? Subscribe(Subscription request)
    {
        FeedCodec.Encode(connection.Begin(), request);
        connection.Send(FrameKind.Subscribe);
        (FrameKind kind, ReadOnlyMemory<byte> body) = connection.Receive(Frame.MaxBody);
        if (kind == FrameKind.NewHistory)
        {
            WireReader reader = new(body.Span);
            return Lineage.Decode(ref reader);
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
        return null;
    }

    /// <summary>The body is valid until the next call.</summary>
    /// <param name="silence">ns without a byte after which the source counts as lost.</param>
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

    /// <summary>Never waits. Each message is sent at most once (P3).</summary>
    /// <param name="message">A <see cref="ForwardMessage"/> or a <see cref="ReadRound"/>.</param>
    public void Send(object message)
    {
        if (!Waiting.TryAdd(message))
        {
            Dispose();
        }
    }

    /// <summary>The sending thread. It ends with the connection.</summary>
    public void SendAll(SourceClock clock, RaftNodeOptions own)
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
                    ping.Text(own.KeptCopy() ?? "");
                    ping.Int64(own.ErasedRevision());
                    connection.Send(FrameKind.Ping);
                }
                else if (Waiting.TryTake(out object? next, (int)(left / 1_000_000) + 1))
                {
                    connection.Send(Encode(connection.Begin(), next));
                }
            }
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
        {
            Dispose();
        }
    }

    /// <summary>Any thread. The wake-up makes the sending thread meet the closed socket.</summary>
    public void Dispose()
    {
        connection.Dispose();
        _ = Waiting.TryAdd(this);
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
