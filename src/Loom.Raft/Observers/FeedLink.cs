using Loom.Raft.Consensus;
using Loom.Raft.Diagnostics;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Snapshots;
using Loom.Raft.Transport;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Observers;

/// <summary>
/// A source's connection to one observer. The source keeps a cursor for it and nothing else. Whatever goes wrong here,
/// and every bound that is reached, ends this connection only (O6).
/// </summary>
internal sealed class FeedLink(ObserverFeed feed, ChannelWire wire, PeerHello observer)
{
    private const long BatchBytes = 256 << 10;
    private const int MostReads = 64;
    private const int MostReceipts = 8192;

    // The entries wait for the snapshot's index.
    private const long NoCursor = long.MaxValue;

    private readonly AsyncFrames frames = new(wire.OpenAsyncStream());
    private readonly List<ProposalResponse> receipts = [];
    private long cursor = NoCursor;
    private long heardAt = feed.Now();
    private volatile bool isFed;
    private volatile bool isHeartbeatDue;
    private int sends;
    private int reads;
    private string? endedBecause;

    // Never disposed of: it has no timer, and late callers must find it.
    private CancellationTokenSource Ended { get; } = new();

    /// <summary>Ends when the connection has ended. Never throws.</summary>
    public async Task RunAsync()
    {
        await GuardAsync(ReceiveAllAsync()).ConfigureAwait(false);
        wire.Dispose();
        feed.Log.LogDebug(
            RaftEvents.ObserverLeft,
            "The observer {Name} is fed no more: {Reason}",
            observer.Name,
            endedBecause
        );
    }

    /// <summary>Any thread. Sends what is new, unless an earlier call still does.</summary>
    public void Send()
    {
        if (isFed && Interlocked.Increment(ref sends) == 1)
        {
            _ = GuardAsync(SendAllAsync());
        }
    }

    /// <summary>Once in each heartbeat interval.</summary>
    public void Tick()
    {
        if (feed.Now() - Volatile.Read(ref heardAt) > feed.Channels.BulkSilenceLimit)
        {
            HangUp("it is silent");
        }
        else if (!feed.Tail.Continues(Volatile.Read(ref cursor)))
        {
            HangUp("it reads too slowly");
        }

        isHeartbeatDue = true;
        Send();
    }

    /// <summary>A member that was removed keeps its certificate, and must not go on as an observer (O5).</summary>
    public async Task AdmitAgainAsync() =>
        await GuardAsync(
                Task.Run(() =>
                {
                    if (feed.RefusalOf(observer, wire.Certificate) is var (_, reason))
                    {
                        HangUp(reason);
                    }
                })
            )
            .ConfigureAwait(false);

    public void HangUp(string reason)
    {
        if (Interlocked.CompareExchange(ref endedBecause, reason, null) is null)
        {
            _ = Ended.CancelAsync();
            PeerDial.HangUp(wire.Socket);
        }
    }

    private async Task GuardAsync(Task work)
    {
        try
        {
            await work.ConfigureAwait(false);
        }
        catch (Exception e)
        {
            HangUp(e.Message);
        }
    }

    private async Task ReceiveAllAsync()
    {
        (FrameKind kind, ReadOnlyMemory<byte> body) = await frames.ReceiveAsync(0, Ended.Token).ConfigureAwait(false);
        long after = kind == FrameKind.Subscribe ? new WireReader(body.Span).Int64() : throw Unexpected(kind);
        if (new WireReader(body.Span[sizeof(long)..]).Int64() > feed.Options.MaxProposalBytes)
        {
            // A write that no source takes would be sent again for ever, and would block its session.
            string reason =
                $"the observer accepts larger writes than this member. Set its MaxProposalBytes to {feed.Options.MaxProposalBytes}";
            SnapshotRefusal refusal = new(RefusalReason.Failed, 0, reason);
            await frames
                .SendAsync(FrameKind.SnapshotRefusal, refusal, TransferCodec.Encode, Ended.Token)
                .ConfigureAwait(false);
            throw new WireException(reason);
        }

        await feed.ConfirmAsync(Ended.Token).ConfigureAwait(false);
        bool needsState = after <= 0 || !feed.Tail.Continues(after);
        Volatile.Write(ref cursor, needsState ? NoCursor : after);
        await SendAsync(new FeedBatch([], 0, feed.View)).ConfigureAwait(false);
        isFed = true;
        Send();
        _ = needsState
            ? GuardAsync(Task.Run(() => FeedSnapshot.SendAsync(feed, frames, after, FeedFrom, Ended.Token)))
            : null;
        while (true)
        {
            (kind, body) = await frames.ReceiveAsync(feed.Channels.MaxMessageBytes, Ended.Token).ConfigureAwait(false);
            Volatile.Write(ref heardAt, feed.Now());
            await TakeAsync(kind, body).ConfigureAwait(false);
        }
    }

    private Task TakeAsync(FrameKind kind, ReadOnlyMemory<byte> body)
    {
        switch (kind)
        {
            case FrameKind.Forward when ForwardCodec.Decode(body.Span) is ForwardProposals proposals:
                return RelayAsync(proposals.Items, body.Length);
            case FrameKind.ReadRequest when Interlocked.Increment(ref reads) <= MostReads:
                _ = GuardAsync(ReadAsync(FeedCodec.DecodeRound(body.Span)));
                return Task.CompletedTask;
            case FrameKind.Ping:
                return Task.CompletedTask;
            default:
                throw Unexpected(kind);
        }
    }

    /// <summary>One message of an observer at a time waits in the member's inbox.</summary>
    private Task RelayAsync(IReadOnlyList<ProposalItem> items, int bytes)
    {
        if (
            items.Count > MostReceipts
            || items.Any(item => item.Body.Length > feed.Options.MaxProposalBytes + Envelope.HeaderBytes)
        )
        {
            throw new WireException("more writes in one message, or a larger one, than this member accepts");
        }

        TaskCompletionSource taken = new(TaskCreationOptions.RunContinuationsAsynchronously);
        RelayRequested request = new(items, AddReceipt, taken.SetResult);
        if (!feed.Member.TryRelay(request, bytes))
        {
            request.Refuse(ProposalRefusal.Overloaded);
            return Task.CompletedTask;
        }

        return taken.Task.WaitAsync(Ended.Token);
    }

    /// <summary>On the member's loop, which sends nothing to an observer itself.</summary>
    private void AddReceipt(ProposalResponse receipt)
    {
        lock (receipts)
        {
            // One that is dropped is silence: the observer sends the write again.
            if (receipts.Count < MostReceipts)
            {
                receipts.Add(receipt);
            }

            if (receipts.Count == 1)
            {
                _ = ThreadPool.UnsafeQueueUserWorkItem(static link => link.Send(), this, preferLocal: false);
            }
        }
    }

    private async Task ReadAsync(ReadRound round)
    {
        long index = -1;
        try
        {
            index = await feed.Member.ReadIndexAsync(round.MayUseLease, Ended.Token).ConfigureAwait(false);
        }
        catch (RaftException)
        {
            // The observer asks again.
        }

        ReadResponse response = new(round.Context, index);
        await frames.SendAsync(FrameKind.ReadResponse, response, FeedCodec.Encode, Ended.Token).ConfigureAwait(false);
        _ = Interlocked.Decrement(ref reads);
    }

    private async Task SendAllAsync()
    {
        int seen;
        do
        {
            seen = Volatile.Read(ref sends);
            if (TakeReceipts() is { } message)
            {
                await frames
                    .SendAsync(FrameKind.Forward, message, ForwardCodec.Encode, Ended.Token)
                    .ConfigureAwait(false);
            }

            while (NextBatch() is { } batch)
            {
                await SendAsync(batch).ConfigureAwait(false);
            }
        } while (Interlocked.CompareExchange(ref sends, 0, seen) != seen);
    }

    private ForwardReceipts? TakeReceipts()
    {
        lock (receipts)
        {
            ForwardReceipts? message = receipts.Count == 0 ? null : new(MemberId.None, observer.From, [.. receipts]);
            receipts.Clear();
            return message;
        }
    }

    private FeedBatch? NextBatch()
    {
        long after = Volatile.Read(ref cursor);
        if (after >= feed.Tail.LastIndex && !isHeartbeatDue)
        {
            return null;
        }

        isHeartbeatDue = false;
        FeedBatch batch = feed.Tail.After(after, BatchBytes, feed.View) ?? throw new IOException("it reads too slowly");
        if (batch.Entries.Count > 0)
        {
            Volatile.Write(ref cursor, batch.Entries[^1].Index);
        }

        return batch;
    }

    private ValueTask SendAsync(FeedBatch batch) =>
        batch.Bytes > Frame.MaxBody
            ? frames.SendAsync(FrameKind.Feed, FeedCodec.PartsOf(batch), Ended.Token)
            : frames.SendAsync(FrameKind.Feed, batch, FeedCodec.Encode, Ended.Token);

    private void FeedFrom(long index)
    {
        Volatile.Write(ref cursor, index);
        Send();
    }

    private static WireException Unexpected(FrameKind kind) => new($"an unexpected frame of kind {(byte)kind}");
}
