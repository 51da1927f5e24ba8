using System.Diagnostics;
using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>
/// What a <see cref="CommitGroup"/> that had a turn passes on to the next group of its process on the same keys
/// (rule X5).
/// </summary>
/// <remarks>
/// The queue of turns is fair only to the processes that are in it. A client needs several round trips before its next
/// call is back there, and a member commits many times meanwhile. So a process that has met a rival keeps taking turns.
/// If its calls follow each other closely, its commit even takes a place for the next call.
/// </remarks>
/// <param name="store">The store through which the turn was taken.</param>
/// <param name="keys">The keys that the next calls will probably change too.</param>
/// <param name="duration">How long the turn's functions and their commit took.</param>
internal sealed class LastTurn(ILoomStore store, KeyRange[] keys, TimeSpan duration)
{
    /// <summary>After so many turns in a row without a rival, a process saves the log entry of a join again.</summary>
    public const int MaxQuietTurns = 3;

    private readonly long ended = Stopwatch.GetTimestamp();
    private readonly TaskCompletionSource followed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ILoomStore Store => store;

    public KeyRange[] Keys => keys;

    /// <summary>How many turns in a row, up to this one, have met no other process and lost no conflict.</summary>
    public required int QuietTurns { get; init; }

    /// <summary>The ticket of the place that the commit has taken for the next group, or null if it has taken none.</summary>
    public long? NextTicket { get; init; }

    /// <summary>Whether the next group takes a turn even if no other process is in the queue.</summary>
    public bool ExpectsRivals => QuietTurns < MaxQuietTurns;

    /// <summary>Whether the next call has come within <see cref="TimeLeft"/>.</summary>
    public bool WasFollowedSoon => followed.Task.IsCompleted;

    /// <summary>
    /// How much longer a place may be kept for a call that has not come yet. It starts at twice the turn's duration,
    /// which leaves time for the first run of a function, and bounds what a wrong guess costs the other processes.
    /// </summary>
    public TimeSpan TimeLeft
    {
        get
        {
            double allowed = Math.Min(2 * duration.TotalMilliseconds, TurnRequest.RenewalMilliseconds);
            double left = allowed - Stopwatch.GetElapsedTime(ended).TotalMilliseconds;

            // Timers drop fractions of a millisecond.
            return TimeSpan.FromMilliseconds(Math.Max(0, Math.Ceiling(left)));
        }
    }

    /// <summary>Notes that a call waits at the next group.</summary>
    public void NoteCall()
    {
        if (!WasFollowedSoon && TimeLeft > TimeSpan.Zero)
        {
            followed.TrySetResult();
        }
    }

    /// <summary>Waits for the next call, for <see cref="TimeLeft"/> at most.</summary>
    public async Task AwaitCallAsync() =>
        await followed.Task.WaitAsync(TimeLeft).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Returns what to pass on if the expected call has not come: the rivals, but no further guess.</summary>
    public LastTurn WithoutCall() => new(store, keys, duration) { QuietTurns = QuietTurns };
}
