using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Model;
using Loom.Store.Repair;

namespace Loom.Store.Maintenance;

/// <summary>
/// Implements both ends of the RPC with which members fetch copies of damaged records from each other (rule S9).
/// </summary>
internal static class RecordRpc
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Registers the handlers for requests and for offers. A member whose state is wrong, or has not arrived yet,
    /// supplies no copies (rule S5).
    /// </summary>
    public static void Serve(MemberRpc rpc, LoomStateMachine machine)
    {
        _ = rpc.Handle(
            RecordCopies.Topic,
            (request, cancellationToken) =>
                ColdReads.RunAsync(request, keys => RecordCopies.Respond(Giving(machine), keys), cancellationToken),
            isForObservers: true
        );
        _ = rpc.Handle(
            RecordCopies.OfferTopic,
            (offer, _) => new(machine.Records is IStoredRecords own ? RecordCopies.TakeOffer(own.Repair, offer) : []),
            isForObservers: true
        );
    }

    /// <summary>Sends a member the records that it has lost and that this observer has. It blocks its thread.</summary>
    public static void Offer(IRaftNode observer, LoomStateMachine machine, MemberId member, CancellationToken stop)
    {
        byte[] offer = [];
        while (
            !stop.IsCancellationRequested
            && Call(observer, member, RecordCopies.OfferTopic, offer) is { IsEmpty: false } request
        )
        {
            offer = [.. request.Span, .. RecordCopies.Respond(Giving(machine), request)];
        }
    }

    /// <summary>
    /// Returns the other members in the order in which to ask them for copies: an observer's source first, then the
    /// reachable members, nearest first. It returns null if this replica has no cluster yet.
    /// </summary>
    public static IReadOnlyList<CopySource>? Sources(IRaftNode? node)
    {
        if (node?.Status is not { ClusterId: not 0 } status)
        {
            return null;
        }

        return
        [
            .. node
                .Configuration.Members.Where(member => member.Id != status.MemberId)
                .OrderBy(member =>
                    member.Id == status.Source
                        ? -1
                        : Distance(status.Peers.FirstOrDefault(peer => peer.Id == member.Id))
                )
                .Select(member => new CopySource(member.Name, request =>
                    Call(node, member.Id, RecordCopies.Topic, request)
                )),
        ];
    }

    private static IStoredRecords? Giving(LoomStateMachine machine) =>
        machine.Current is { IsCondemned: false, Records: IStoredRecords own } ? own : null;

    private static double Distance(PeerStatus? peer) =>
        peer is { IsHeard: true, RttMilliseconds: >= 0 } ? peer.RttMilliseconds : double.MaxValue;

#pragma warning disable VSTHRD002, RS0030 // The thread of the repair waits. It is not one of the pool.
    private static ReadOnlyMemory<byte>? Call(IRaftNode node, MemberId member, string topic, byte[] request) =>
        node.Rpc.CallAsync(member, topic, request, Timeout).GetAwaiter().GetResult() is { Problem: null } response
            ? response.Bytes
            : (ReadOnlyMemory<byte>?)null;
#pragma warning restore VSTHRD002, RS0030
}
