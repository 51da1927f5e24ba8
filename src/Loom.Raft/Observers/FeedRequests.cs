using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Transport;

namespace Loom.Raft.Observers;

/// <summary>
/// Handles the writes, reads and pings that one observer sends to its source, and collects the responses (rules O3 and
/// O4).
/// </summary>
internal sealed class FeedRequests(FeedSource source, MemberId observer, string name)
{
    private const int MostReads = 64;
    private const int MostReceipts = 8192;

    private readonly List<ProposalResponse> receipts = [];
    private readonly List<ReadResponse> responses = [];
    private readonly ApplyProgress progress = new();
    private int reads;
    private long? echo;

    // The highest index for which bulk work has waited, and the highest that the observer was told.
    private long wanted;
    private long toldWanted;

    /// <summary>
    /// True while a message with this observer's writes waits in the member's inbox. Only one waits at a time, and the
    /// next stays in the socket.
    /// </summary>
    public bool IsRelaying { get; private set; }

    /// <summary>
    /// The highest log index for which a read or a write on the observer is waiting. Entries up to it are sent at once.
    /// </summary>
    public long Awaited { get; private set; }

    /// <summary>What the observer's last ping said about its clocks, or null if no ping has come.</summary>
    public ObserverClock? Clock { get; private set; }

    public bool HasResponses => receipts.Count + responses.Count > 0 || echo is not null || wanted > toldWanted;

    /// <summary>
    /// Returns whether the observer has yet to apply an index, and is getting on. It also asks the observer to report
    /// at once when it has (rule P10).
    /// </summary>
    public bool IsApproaching(long index)
    {
        wanted = Math.Max(wanted, index);
        return progress.IsApproaching(index, source.Now());
    }

    /// <summary>
    /// Handles one message from the observer, which holds writes for the leader, a request for a read index, a ping,
    /// or its applied index.
    /// </summary>
    /// <exception cref="WireException">No correct observer sends this frame.</exception>
    public void Take(FrameKind kind, ReadOnlySpan<byte> body)
    {
        switch (kind)
        {
            case FrameKind.Forward when ForwardCodec.Decode(body) is ForwardProposals proposals:
                Relay(proposals.Items, body.Length);
                break;
            case FrameKind.ReadRequest when ++reads <= MostReads:
                ReadRound round = FeedCodec.DecodeRound(body);
                source.Member.ReadIndex(round.MayUseLease, index => Respond(new ReadResponse(round.RequestId, index)));
                break;
            case FrameKind.Ping when !body.IsEmpty:
                WireReader ping = new(body);
                (echo, Clock) = SourceClock.DecodePing(ref ping, name, source.Now());
                Clock = Clock with { ErasedRevision = ping.Int64() };
                break;
            case FrameKind.Ping:
                break;
            case FrameKind.AppliedReport:
                progress.Note(FeedCodec.DecodeReport(body), source.Now());
                break;
            default:
                throw new WireException($"an unexpected frame of kind {(byte)kind}");
        }
    }

    public void SendResponses(PolledConnection connection)
    {
        // The pong goes first, so that an observer knows the agreed date by the time its first read completes.
        if (echo is { } stamp && source.Dates is { } dates)
        {
            Pong pong = dates.Respond(stamp, source.Now()) with { LacksData = source.Options.LacksData() };
            connection.Send(FrameKind.Pong, source.Encode(pong, Pong.Encode));
        }

        echo = null;
        if (wanted > toldWanted)
        {
            toldWanted = wanted;
            connection.Send(
                FrameKind.AppliedRequest,
                source.Encode(wanted, static (writer, index) => writer.Int64(index))
            );
        }

        if (receipts.Count > 0)
        {
            ForwardMessage message = new ForwardReceipts(MemberId.None, observer, [.. receipts]);
            connection.Send(FrameKind.Forward, source.Encode(message, ForwardCodec.Encode));
            receipts.Clear();
        }

        foreach (ReadResponse response in responses)
        {
            connection.Send(FrameKind.ReadResponse, source.Encode(response, FeedCodec.Encode));
        }

        reads -= responses.Count;
        responses.Clear();
    }

    private void Relay(IReadOnlyList<ProposalItem> items, int bytes)
    {
        int longest = source.Options.MaxProposalBytes + Envelope.HeaderBytes;
        if (items.Count > MostReceipts || items.Any(item => item.Body.Length > longest))
        {
            throw new WireException("more writes in one message, or a larger one, than this member accepts");
        }

        IsRelaying = true;
        source.Member.Relay(new RelayRequested(items, Respond, () => IsRelaying = false), bytes);
    }

    private void Respond(ProposalResponse receipt)
    {
        // It is safe to drop a receipt. The observer gets no response, and retries the write.
        if (receipts.Count < MostReceipts)
        {
            receipts.Add(receipt);
            Awaited = Math.Max(Awaited, receipt.Index);
        }
    }

    private void Respond(ReadResponse response)
    {
        responses.Add(response);
        Awaited = Math.Max(Awaited, response.Index);
    }
}
