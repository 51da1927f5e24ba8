using Loom.Raft.Diagnostics;
using Loom.Raft.Snapshots;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Observers;

/// <summary>
/// Manages the snapshots that a member captures for its observers. Observers that start at about the same time share
/// one capture (rule O6).
/// </summary>
/// <param name="tail">The recent entries. A capture takes new readers only while the entries after it are still
/// there.</param>
/// <param name="member">The member whose state is captured.</param>
/// <param name="now">Returns the monotonic clock, in nanoseconds.</param>
/// <param name="log">The logger, which gets a line for each capture.</param>
internal sealed class SharedCaptures(FeedTail tail, IFeedMember member, Func<long> now, ILogger log)
{
    // The number of captures is limited, because each keeps history that compaction would otherwise free.
    private const int Most = 2;
    private const long JoinTime = 30_000_000_000;
    private const long IdleTime = 5_000_000_000;
    private const long RetryPause = 250_000_000;

    private readonly List<SharedCapture> held = [];
    private bool isCapturing;
    private long nextAt = long.MinValue;

    public bool IsEmpty => held.Count == 0 && !isCapturing;

    /// <summary>
    /// Returns a captured snapshot of the member's state that is newer than the index <paramref name="after"/>, for
    /// which the caller must later call <see cref="Leave"/>. If there is none yet, it starts one when the limits allow
    /// that and returns null, and the caller must ask again.
    /// </summary>
    public SharedCapture? Join(long after)
    {
        if (held.FindLast(one => one.Index > after && TakesReaders(one)) is { } found)
        {
            found.Readers++;
            return found;
        }

        Sweep();
        if (!isCapturing && held.Count < Most && now() >= nextAt)
        {
            isCapturing = true;
            nextAt = now() + RetryPause;
            member.Capture(Add);
        }

        return null;
    }

    public void Leave(SharedCapture shared)
    {
        shared.Readers--;
        shared.UsedAt = now();
    }

    /// <summary>
    /// Frees the captured snapshots that no observer is downloading, and that will not be given to another one.
    /// </summary>
    /// <param name="closes">True if the source is closing, so that no capture gets another reader.</param>
    public void Sweep(bool closes = false)
    {
        while (
            held.Find(one => one.Readers == 0 && (closes || !TakesReaders(one) || now() - one.UsedAt > IdleTime))
                is { } over
        )
        {
            _ = held.Remove(over);
            over.Dispose();
        }
    }

    private bool TakesReaders(SharedCapture one) => tail.Continues(one.Index) && now() - one.Since < JoinTime;

    private void Add(CapturedSnapshot? captured)
    {
        isCapturing = false;
        if (captured is not null)
        {
            held.Add(new SharedCapture(captured, now()));
            log.LogInformation(
                RaftEvents.ObserverCapture,
                "This member has captured its state at entry {Index} for observers",
                captured.State.At.Index
            );
        }
    }
}
