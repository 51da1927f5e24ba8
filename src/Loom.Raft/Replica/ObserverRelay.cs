using Loom.Raft.Consensus;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>An observer of this member has sent writes, each in the envelope of its own session.</summary>
/// <param name="Items">With the observer's tags.</param>
/// <param name="Respond">Gets the receipt or the refusal of a write, at most once. It must be quick.</param>
/// <param name="Taken">Called when the member has looked at them.</param>
internal sealed record RelayRequested(IReadOnlyList<ProposalItem> Items, Action<ProposalResponse> Respond, Action Taken)
    : CallerEvent
{
    /// <summary>None of the writes has left this member.</summary>
    public void Refuse(ProposalRefusal refusal)
    {
        foreach (ProposalItem item in Items)
        {
            Respond(new ProposalResponse(item.Tag, refusal, 0, 0));
        }
    }
}

/// <summary>
/// Passes the writes of observers on to the leader, and the receipts back (O3). It sends each write once, and never
/// again: so a refusal still proves that the attempt was not appended (P3). The observer repeats what stays silent.
/// </summary>
internal sealed class ObserverRelay(
    ReplicaOptions options,
    Forwarder forwarder,
    LeaderIntake intake,
    List<ForwardMessage> outbox
)
{
    private readonly Dictionary<ulong, (RelayRequested Request, int Position)> unreceipted = [];

    // Random like the forwarder's, so that the tags of the two do not meet.
    private ulong nextTag = new SeededRandom(options.Seed ^ ~options.Incarnation).Next();
    private long bytesInFlight;
    private long progressAt;
    private bool hasLocal;

    /// <summary>Half of what the member's own writes may have, so that observers do not fill the channel to the leader.</summary>
    private long MostBytes => options.MaxForwardInFlightBytes / 2;

    public void Take(long now, RelayRequested request, MemberId leader, RaftErrorCode gate)
    {
        if (unreceipted.Count == 0 || now - progressAt > options.ElectionTimeout)
        {
            unreceipted.Clear();
            (bytesInFlight, progressAt) = (0, now);
        }

        bool isHere = leader == options.Id;
        if (gate != 0 || !(isHere || (forwarder.IsConnected(leader) && bytesInFlight < MostBytes)))
        {
            // After NotLeader the observer tries again. Overloaded would reach its caller.
            request.Refuse(gate == RaftErrorCode.Overloaded ? ProposalRefusal.Overloaded : ProposalRefusal.NotLeader);
        }
        else
        {
            ForwardProposals message = new(
                options.Id,
                leader,
                [.. request.Items.Select((_, at) => Follow(request, at))]
            );
            hasLocal |= isHere;
            (isHere ? intake.Add : (Action<ForwardProposals>)outbox.Add)(message);
        }

        request.Taken();
    }

    /// <summary>False: the receipt is not for an observer.</summary>
    public bool OnReceipt(long now, in ProposalResponse response)
    {
        if (!unreceipted.Remove(response.Tag, out (RelayRequested Request, int Position) own))
        {
            return false;
        }

        ProposalItem item = own.Request.Items[own.Position];
        (bytesInFlight, progressAt) = (bytesInFlight - item.Body.Length, now);
        own.Request.Respond(response with { Tag = item.Tag });
        return true;
    }

    /// <summary>Behind the intake: takes the receipts out of the outbox that this member has addressed to itself.</summary>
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

    private ProposalItem Follow(RelayRequested request, int position)
    {
        ProposalItem item = request.Items[position];
        unreceipted[++nextTag] = (request, position);
        bytesInFlight += item.Body.Length;
        return item with { Tag = nextTag };
    }
}
