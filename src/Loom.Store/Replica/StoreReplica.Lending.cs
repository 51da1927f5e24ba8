using Loom.Store.Model;

namespace Loom.Store.Replica;

// For the package Loom.Testing, in which several processes of a test share one replica.
internal sealed partial class StoreReplica
{
    private bool isLent;

    /// <summary>
    /// The same replica for a caller with a clock of its own. Disposing of it refuses that caller's further calls, and
    /// closes nothing. The lender disposes of it before it closes the replica.
    /// </summary>
    public StoreReplica Lend(TimeProvider clock)
    {
        StoreReplica lent = (StoreReplica)MemberwiseClone();
        lent.isLent = true;
        lent.Time = clock;
        lent.Renewals = new LeaseRenewals(
            (command, cancellationToken) =>
                Volatile.Read(ref lent.disposed) == 0
                    ? lent.ProposeAsync(command, cancellationToken)
                    : throw Refusals.Closed()
        );
        return lent;
    }

    /// <summary>Ends the use of a replica that was lent, at once.</summary>
    public void TakeBack() => Volatile.Write(ref disposed, 1);
}
