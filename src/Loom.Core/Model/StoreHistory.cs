using System.Diagnostics.CodeAnalysis;

namespace Loom.Core.Model;

/// <summary>
/// Stands for one unbroken sequence of a store's revisions, and signals when that sequence ends, as after a restore
/// from a backup. Safe from any thread.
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

    /// <summary>
    /// A history of revisions that never ends, for a store that cannot detect a restore of its cluster.
    /// </summary>
    public static StoreHistory Endless { get; } = new();

    public int Number => number;

    public CancellationToken Ended => ended.Token;

    /// <summary>
    /// Why the store's earlier revisions are no longer valid, such as a restore, as a sentence without its period. It
    /// is null while they are valid.
    /// </summary>
    public string? Reason => reason;

    public bool HasEnded => reason is not null;

    /// <summary>
    /// Declares that the store's revisions so far are no longer valid, as after a restore. The callbacks of
    /// <see cref="Ended"/> run on another thread.
    /// </summary>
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

    /// <summary>
    /// Creates the error for a call that started before this history of revisions ended, as before a restore of the
    /// cluster.
    /// </summary>
    public LoomException Refusal() =>
        new(
            LoomErrorCode.NewEpoch,
            $"{reason}. This call began before, and nothing of it was applied. Earlier writes may be lost: read the keys again."
        );

    /// <summary>
    /// Creates the error that ends a watch when the history of revisions that it follows has ended, as after a restore.
    /// </summary>
    /// <param name="compacted">The compacted revision of the new history, if it is known.</param>
    public WatchCompactedException WatchEnd(long compacted = 0) =>
        new(
            LoomErrorCode.NewEpoch,
            $"{reason}. Events that this watch has delivered may be undone. Read the keys again, and watch from the revision after that of the response.",
            new Revision(Math.Max(1, compacted))
        );
}
