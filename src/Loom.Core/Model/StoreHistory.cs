using System.Diagnostics.CodeAnalysis;

namespace Loom.Core.Model;

/// <summary>
/// Stands for the one sequence of revisions that a store serves, and signals when the cluster no longer continues it,
/// as after a restore from a backup. Safe from any thread.
/// </summary>
/// <remarks>
/// After a restore, or after members have gone back to older disks, the same revision may name other data. So a client
/// or an observer that meets such a cluster ends for good, and each of its calls fails from then on (rule H2). A store
/// has one history for its whole life, so code that remembers a revision, a claim or a reservation need not know of it.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and late callers must find it.")]
[SuppressMessage("Performance", "CA1852", Justification = "Loom.Client derives from it.")]
internal class StoreHistory
{
    private const string Advice = "Start this process again, or create a new store. Earlier writes may be lost.";

    private readonly CancellationTokenSource ended = new();
    private string? reason;

    public CancellationToken Ended => ended.Token;

    /// <summary>Why the store has ended, as a sentence without its period. It is null until then.</summary>
    public string? Reason => Volatile.Read(ref reason);

    public bool HasEnded => Reason is not null;

    /// <summary>
    /// Ends the store for good. The first reason stays. The callbacks of <see cref="Ended"/> run on another thread.
    /// </summary>
    public void End(string why)
    {
        if (Interlocked.CompareExchange(ref reason, why, null) is null)
        {
            _ = ended.CancelAsync();
        }
    }

    /// <exception cref="LoomException">NewEpoch, if the store has ended.</exception>
    public void ThrowIfEnded()
    {
        if (HasEnded)
        {
            throw Refusal();
        }
    }

    /// <summary>Creates the error for a call that the store has refused because it has ended.</summary>
    public LoomException Refusal() =>
        new(LoomErrorCode.NewEpoch, $"{Reason}. This store has ended, and applies nothing more. {Advice}");

    /// <summary>Creates the error for a write that had been sent when the store ended.</summary>
    public OutcomeUnknownException WriteInDoubt() =>
        new(LoomErrorCode.NewEpoch, $"{Reason}. This store has ended. Outcome of this write: unknown. {Advice}");

    /// <summary>Creates the error that ends a watch when the store has ended.</summary>
    public LoomException WatchEnd() =>
        new(
            LoomErrorCode.NewEpoch,
            $"{Reason}. This store has ended, and events that this watch has delivered may be undone. {Advice}"
        );
}
