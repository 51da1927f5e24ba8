using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Reads;

namespace Loom.Store.Replica;

// This part serves the package Loom.Testing, in which several simulated processes of a test share one replica.
internal sealed partial class StoreReplica
{
    private bool isLent;
    private Func<CancellationToken, Task>? whilePaused;

    /// <summary>
    /// Returns a handle to the same replica for a caller that has its own clock. Disposing of the handle only refuses
    /// that caller's further calls, and closes nothing. The lender must dispose of the handle before it closes the
    /// replica.
    /// </summary>
    /// <param name="clock">The caller's clock.</param>
    /// <param name="waitWhilePaused">Holds the caller's calls and the events of its watches while a test pauses it.</param>
    public StoreReplica Lend(TimeProvider clock, Func<CancellationToken, Task>? waitWhilePaused = null)
    {
        StoreReplica lent = (StoreReplica)MemberwiseClone();
        lent.isLent = true;
        lent.Time = clock;
        lent.whilePaused = waitWhilePaused;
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

    /// <summary>Returns a task that ends when the caller is not paused. Only a test can pause a caller.</summary>
    public Task WaitWhilePausedAsync(CancellationToken cancellationToken) =>
        whilePaused?.Invoke(cancellationToken) ?? Task.CompletedTask;

    /// <summary>
    /// Proposes the write of a caller that a test may pause. A paused caller sends nothing and gets no response.
    /// </summary>
    private async ValueTask<ProposalResult> ProposeUnlessPausedAsync(
        Command command,
        ClientWrite? write,
        CancellationToken cancellationToken
    )
    {
        await WaitWhilePausedAsync(cancellationToken).ConfigureAwait(false);
        ThrowIfClosed();
        ProposalResult result = await RunChecksAsync(command, write, cancellationToken).ConfigureAwait(false);
        await WaitWhilePausedAsync(cancellationToken).ConfigureAwait(false);
        return result;
    }

    private async ValueTask WaitAfterPauseAsync(
        Task pause,
        ReadConsistency consistency,
        ReadScope scope,
        CancellationToken cancellationToken
    )
    {
        await pause.ConfigureAwait(false);
        await WaitAsync(consistency, scope, cancellationToken).ConfigureAwait(false);
    }
}
