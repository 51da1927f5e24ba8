using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Model;

namespace Loom.Store.Replica;

// A process joins the queue of turns by a log entry, and then waits here for those that are ahead of it (X5).
internal sealed partial class StoreReplica
{
    /// <summary>Its result is as <see cref="TurnRequest"/> describes it.</summary>
    private async ValueTask<ProposalResult> JoinTurnsAsync(
        Command join,
        TurnRequest request,
        ClientWrite? write,
        CancellationToken cancellationToken
    )
    {
        ProposalResult joined = default;
        bool takesPlace = request.Step == TurnStep.Join || Machine.Turns.IsContended(request.Keys);
        if (takesPlace)
        {
            joined = await AdmitAsync(join, write, cancellationToken).ConfigureAwait(false);
        }

        bool isFirst = await Machine.Turns.AwaitTurnAsync(request.Ticket, cancellationToken).ConfigureAwait(false);

        // A client reads at least this revision next, and so sees what the process before it has written.
        TransactionResult result = new()
        {
            Revision = new Revision(Machine.Revision),
            Succeeded = isFirst,
            Sum = takesPlace ? 1 : 0,
        };
        return joined with { Result = result };
    }
}
