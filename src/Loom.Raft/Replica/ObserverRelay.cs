using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// An observer that this member feeds has sent writes for the leader. Each already has the envelope of the observer's
/// own session.
/// </summary>
/// <param name="Items">The writes, with the observer's tags.</param>
/// <param name="Respond">Gets the receipt or the refusal of a write, at most once for each. It must be quick.</param>
/// <param name="Taken">Is called once the member has passed the writes on, or has refused them.</param>
internal sealed record RelayRequested(IReadOnlyList<ProposalItem> Items, Action<ProposalResponse> Respond, Action Taken)
    : CallerEvent
{
    /// <summary>
    /// Refuses all the writes that the observer has sent in this request. Call it only if none of them has left this
    /// member.
    /// </summary>
    public void Refuse(ProposalRefusal refusal)
    {
        foreach (ProposalItem item in Items)
        {
            Respond(new ProposalResponse(item.Tag, refusal, 0, 0));
        }
    }
}

/// <summary>Passes the writes of observers on to the leader, and the receipts back (rule O3).</summary>
/// <remarks>
/// It sends each write once and never retries, so a refusal still proves that the attempt was not appended (rule P3).
/// The observer itself retries a write that gets no response.
/// </remarks>
internal sealed class ObserverRelay(
    ReplicaOptions options,
    Forwarder forwarder,
    LeaderIntake intake,
    List<ForwardMessage> outbox
)
{
    private readonly Dictionary<ulong, (RelayRequested Request, int Position)> unreceipted = [];

    /// <summary>
    /// The tag by which the leader's response will name the newest write that was relayed for an observer. It starts at
    /// a random number, so that these tags do not collide with the forwarder's.
    /// </summary>
    private ulong lastTag = new SeededRandom(options.Seed ^ ~options.Incarnation).Next();
    private long bytesInFlight;
    private long progressAt;
    private bool hasLocal;

    /// <summary>
    /// The max bytes of relayed writes without a receipt. It is half the limit of the member's own writes, so that
    /// observers cannot fill the channel to the leader.
    /// </summary>
    private long MaxBytesInFlight => options.MaxForwardInFlightBytes / 2;

    /// <summary>
    /// Sends an observer's writes to the leader. It refuses them if <paramref name="gate"/> is an error, the leader is
    /// not connected, or too much is in flight.
    /// </summary>
    public void Take(long now, RelayRequested request, MemberId leader, RaftErrorCode gate)
    {
        if (unreceipted.Count == 0 || now - progressAt > options.ElectionTimeout)
        {
            unreceipted.Clear();
            bytesInFlight = 0;
            progressAt = now;
        }

        bool isHere = leader == options.Id;
        bool canSend = isHere || (forwarder.IsConnected(leader) && bytesInFlight < MaxBytesInFlight);
        if (gate != 0 || !canSend)
        {
            // The observer retries after NotLeader, but fails its caller after Overloaded.
            request.Refuse(gate == RaftErrorCode.Overloaded ? ProposalRefusal.Overloaded : ProposalRefusal.NotLeader);
        }
        else
        {
            ForwardProposals message = new(
                options.Id,
                leader,
                [.. request.Items.Select((_, at) => Follow(request, at))]
            );
            if (isHere)
            {
                hasLocal = true;
                intake.Add(message);
            }
            else
            {
                outbox.Add(message);
            }
        }

        request.Taken();
    }

    /// <summary>
    /// Passes a receipt on to the observer that waits for it. Returns false if the receipt is not for a relayed write.
    /// </summary>
    public bool OnReceipt(long now, in ProposalResponse response)
    {
        if (!unreceipted.Remove(response.Tag, out (RelayRequested Request, int Position) own))
        {
            return false;
        }

        ProposalItem item = own.Request.Items[own.Position];
        bytesInFlight -= item.Body.Length;
        progressAt = now;
        own.Request.Respond(response with { Tag = item.Tag });
        return true;
    }

    /// <summary>
    /// Passes on to the observers the responses to their relayed writes that this member, as the leader, has addressed
    /// to itself, and removes them from the outbox. Call it after <see cref="LeaderIntake.Propose"/>.
    /// </summary>
    public void TakeLocalReceipts(long now)
    {
        if (!hasLocal)
        {
            return;
        }

        foreach (ForwardReceipts receipts in outbox.OfType<ForwardReceipts>().Where(one => one.To == options.Id))
        {
            foreach (ProposalResponse response in receipts.Responses)
            {
                _ = OnReceipt(now, response);
            }
        }

        _ = outbox.RemoveAll(one => one is ForwardReceipts && one.To == options.Id);
        hasLocal = false;
    }

    /// <summary>
    /// Returns the observer's write at this position of its request, with a new tag of this member for relaying it to
    /// the leader, and remembers which observer waits for its receipt.
    /// </summary>
    private ProposalItem Follow(RelayRequested request, int position)
    {
        ProposalItem item = request.Items[position];
        unreceipted[++lastTag] = (request, position);
        bytesInFlight += item.Body.Length;
        return item with { Tag = lastTag };
    }
}
