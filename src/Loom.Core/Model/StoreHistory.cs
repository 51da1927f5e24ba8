using System.Diagnostics.CodeAnalysis;

namespace Loom.Store.Model;

/// <summary>
/// The history that a store follows now. It ends when an observer or a client follows a cluster that was restored, or
/// has gone back (H3). What remembers a revision, a claim or a reservation keeps this object with it. Safe from any thread.
/// </summary>
/// <param name="number">How many histories the store has left before.</param>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and late callers must find it.")]
[SuppressMessage("Performance", "CA1852", Justification = "Loom.Client derives from it.")]
internal class StoreHistory(int number = 0)
{
    private readonly CancellationTokenSource ended = new();
    private volatile string? reason;

    /// <summary>Of a store that cannot tell.</summary>
    public static StoreHistory Endless { get; } = new();

    public int Number => number;

    public CancellationToken Ended => ended.Token;

    /// <summary>Why it has ended, as a sentence without its point. Null: it has not.</summary>
    public string? Reason => reason;

    public bool HasEnded => reason is not null;

    /// <summary>The callbacks of <see cref="Ended"/> run on another thread.</summary>
    public void End(string why)
    {
        reason = why;
        _ = ended.CancelAsync();
    }

    /// <exception cref="LoomException">NewEpoch.</exception>
    public void ThrowIfEnded()
    {
        if (HasEnded)
        {
            throw Refusal();
        }
    }

    public LoomException Refusal() =>
        new(
            LoomErrorCode.NewEpoch,
            $"{reason}. This call began before, and nothing of it was applied. Earlier writes may be lost: read the keys again."
        );

    /// <param name="compacted">The compacted revision of the new history, if it is known.</param>
    public WatchCompactedException WatchEnd(long compacted = 0) =>
        new(
            LoomErrorCode.NewEpoch,
            $"{reason}. Events that this watch has delivered may be undone. Read the keys again, and watch from the revision after that of the response.",
            new Revision(Math.Max(1, compacted))
        );
}
