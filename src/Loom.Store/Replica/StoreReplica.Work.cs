using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Rules;
using Loom.Store.State;

namespace Loom.Store.Replica;

// What the proposer does about writes that need more than their budget (rule S12).
internal sealed partial class StoreReplica
{
    /// <summary>
    /// Deletes the keys that the revoke of a lease has left, and returns a revision at which all are gone. The leader
    /// would do that too, but the caller expects to find none when its call has returned.
    /// </summary>
    /// <param name="id">The lease.</param>
    /// <param name="revoke">The outcome of the revoke.</param>
    /// <param name="cancellationToken">Stops the waiting. The leader then deletes the rest.</param>
    public async ValueTask<Revision> FinishLeaseAsync(long id, Outcome revoke, CancellationToken cancellationToken)
    {
        bool hasEnded = revoke.Extra > 0;
        if (hasEnded)
        {
            return new Revision(revoke.Revision);
        }

        try
        {
            while (IsEnding(id))
            {
                // An expiry, because a revoke could hit a new lease that has got the same id meanwhile.
                LeaseExpireCommand step = new(node.Status.Term, [id]) { LargeTries = 1 };
                _ = await SendToLogAsync(step, null, cancellationToken).ConfigureAwait(false);
            }

            // The leader may have proposed the last step, or all of them.
            return new Revision(Machine.ReadLeases(static (_, revision) => revision));
        }
        catch (LoomException error)
        {
            throw new OutcomeUnknownException(
                error.Code,
                "The lease is revoked, but some of its keys may still exist. The cluster deletes them by itself.",
                error
            );
        }
    }

    /// <inheritdoc cref="IRaftNode.AskPaceAsync"/>
    public ValueTask<TimeSpan> AskPaceAsync(CancellationToken cancellationToken) =>
        node.AskPaceAsync(cancellationToken);

    /// <summary>Waits until the budget of a write may be under way. Returns its permit, if it needs one.</summary>
    private ValueTask<IDisposable?> AwaitBudgetAsync(Command command, bool isLarge, CancellationToken cancellationToken)
    {
        if (isLarge)
        {
            return largeWrites.EnterAsync(command.Caller?.User, cancellationToken)!;
        }

        if (FirstTries.UserOf(command) is not { Length: > 0 } user)
        {
            return default;
        }

        // The encoded bytes lie in a buffer of this thread, so they cannot be kept over the wait.
        WorkBudget full = maintenance.WriteBudget;
        int bytes = CommandWriter.Write(command, AgreedDate(), full, isFirstTry: true).Length;
        return firstTries.EnterAsync(user, full.ForFirstTry(bytes).Bytes, cancellationToken)!;
    }

    private bool IsEnding(long id) =>
        Machine.ServeLeases((leases, _) => leases.TryFind(id, out Lease lease) && lease.IsEnding);

    /// <summary>
    /// Sends a refused write again with the full budget, if its budget was the reason. Otherwise it throws the refusal.
    /// </summary>
    private async ValueTask<ProposalResult> RetryAsLargeAsync(
        Command command,
        ClientWrite? write,
        Outcome refusal,
        CancellationToken cancellationToken
    )
    {
        LoomErrorCode code = (LoomErrorCode)refusal.Code;
        long entryBytes = code == LoomErrorCode.NoSpace ? refusal.Extra : 0;
        if (entryBytes > 0)
        {
            // Now that the size of the index entries is known, history can give way to them (rule S10).
            await RequireSpaceAsync(SpaceCost.Of(command) + entryBytes, reserve: 0).ConfigureAwait(false);
        }
        else if (code != LoomErrorCode.RequestTooExpensive)
        {
            throw RefusalOf(code);
        }

        // A session remembers a refusal, so a client must retry by itself, under its next number (rule P6).
        if (write is not null || command.LargeTries >= Refusals.MaxLargeTries(code))
        {
            throw entryBytes > 0
                ? NodeErrors.NoRoomForEntries(entryBytes)
                : NodeErrors.WriteTooExpensive(maintenance.WriteBudget.Bytes);
        }

        return await SendToLogAsync(command with { LargeTries = command.LargeTries + 1 }, null, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>Throws if the response to a write would take more memory than its caller allows.</summary>
    private void RequireResponseSize(Command command)
    {
        long maxBytes = WriteResponseSize.MostOf(command);
        if (maxBytes <= 0)
        {
            return;
        }

        WorkMeter meter = new(maintenance.WriteBudget.Bytes);
        try
        {
            long bytes = WriteResponseSize.Weigh(command, Machine.Current.View.Within(meter));
            if (bytes > maxBytes)
            {
                throw NodeErrors.ResponseTooLarge(bytes, maxBytes);
            }
        }
        catch (WorkExceededException)
        {
            throw NodeErrors.WriteTooExpensive(meter.Budget);
        }
    }
}
