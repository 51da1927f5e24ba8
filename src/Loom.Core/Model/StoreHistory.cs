using System.Diagnostics.CodeAnalysis;

namespace Loom.Store.Model;

/// <summary>
/// Stands for the history of revisions that a store follows now, and signals when that history ends. Safe from any
/// thread.
/// </summary>
/// <remarks>
/// After a restore, or after members have gone back to older disks, the same revision may name other data. So when an
/// observer or a client follows such a cluster, its history ends and a new one starts (rule H3). Code that remembers a
/// revision, a claim or a reservation keeps this object with it, to learn when that is no longer valid.
/// </remarks>
/// <param name="number">How many histories of this store have ended before this one.</param>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and late callers must find it.")]
[SuppressMessage("Performance", "CA1852", Justification = "Loom.Client derives from it.")]
internal class StoreHistory(int number = 0)
{
    private readonly CancellationTokenSource ended = new();
    private volatile string? reason;

    /// <summary>A history that never ends, for a store that cannot detect an end.</summary>
    public static StoreHistory Endless { get; } = new();

    public int Number => number;

    public CancellationToken Ended => ended.Token;

    /// <summary>Why the history has ended, as a sentence without its period, or null if it has not ended.</summary>
    public string? Reason => reason;

    public bool HasEnded => reason is not null;

    /// <summary>Ends the history. The callbacks of <see cref="Ended"/> run on another thread.</summary>
    public void End(string why)
    {
        reason = why;
        _ = ended.CancelAsync();
    }

    /// <exception cref="LoomException">NewEpoch, if the history has ended.</exception>
    public void ThrowIfEnded()
    {
        if (HasEnded)
        {
            throw Refusal();
        }
    }

    /// <summary>Creates the error for a call that started in this history, after the history has ended.</summary>
    public LoomException Refusal() =>
        new(
            LoomErrorCode.NewEpoch,
            $"{reason}. This call began before, and nothing of it was applied. Earlier writes may be lost: read the keys again."
        );

    /// <summary>Creates the error that ends a watch of this history.</summary>
    /// <param name="compacted">The compacted revision of the new history, if it is known.</param>
    public WatchCompactedException WatchEnd(long compacted = 0) =>
        new(
            LoomErrorCode.NewEpoch,
            $"{reason}. Events that this watch has delivered may be undone. Read the keys again, and watch from the revision after that of the response.",
            new Revision(Math.Max(1, compacted))
        );
}
