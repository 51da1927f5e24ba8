using Loom.Core.Model;

namespace Loom.Store.Replica;

// This part serves the package Loom.Testing, in which several simulated processes of a test share one replica.
internal sealed partial class StoreReplica
{
    private bool isLent;

    /// <summary>
    /// Returns a handle to the same replica for a caller that has its own clock. Disposing of the handle only refuses
    /// that caller's further calls, and closes nothing. The lender must dispose of the handle before it closes the
    /// replica.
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

    /// <summary>Makes a handle from <see cref="Lend"/> refuse all further calls at once.</summary>
    public void TakeBack() => Volatile.Write(ref disposed, 1);
}
