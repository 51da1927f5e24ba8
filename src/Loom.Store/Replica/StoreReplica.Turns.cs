using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Commands;

namespace Loom.Store.Replica;

// Processes that change the same keys take turns (rule X5). A process joins the queue by a log entry, and then waits
// here for those that are ahead of it.
internal sealed partial class StoreReplica
{
    /// <summary>
    /// Queues a process for contended keys in the <c>TurnQueue</c> if that is needed, and waits until it may change
    /// them. <see cref="TurnRequest"/> describes the result.
    /// </summary>
    private async ValueTask<ProposalResult> JoinTurnsAsync(
        Command join,
        TurnRequest request,
        ClientWrite? write,
        CancellationToken cancellationToken
    )
    {
        ProposalResult joined = default;
        int? ahead = null;
        bool hasRivals = Machine.Turns.HasRivals(request);
        if (hasRivals || request.Step != TurnStep.JoinIfContended)
        {
            joined = await AdmitAsync(join, write, cancellationToken).ConfigureAwait(false);
            ahead = await Machine.Turns.AwaitTurnAsync(request.Ticket, cancellationToken).ConfigureAwait(false);
        }

        // A client's next read waits for this revision, so that it sees what the previous process has written.
        TransactionResult result = new()
        {
            Revision = new Revision(Machine.Revision),
            Succeeded = true,
            PlacesAhead = ahead,
            HasRivals = hasRivals,
        };
        return joined with { Result = result };
    }
}
