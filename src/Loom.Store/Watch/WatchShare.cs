using System.Diagnostics.CodeAnalysis;

namespace Loom.Store.Watch;

/// <summary>
/// Limits the memory of events for all watch streams of one caller together. Each stream has a limit of its own, but a
/// caller could open thousands of streams and read none.
/// </summary>
/// <remarks>No event is lost at the limit. A watch falls behind or waits, and later reads from the history.</remarks>
/// <param name="maxBytes">The limit for queued events, and also the limit for events that are being sent. They are
/// counted apart, because only sending empties a queue.</param>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "Nothing asks the semaphore for a wait handle, so it holds nothing."
)]
internal sealed class WatchShare(long maxBytes)
{
    // Only the first waiting stream is woken when there is room, and it wakes the next.
    private readonly SemaphoreSlim line = new(1);
    private TaskCompletionSource? room;
    private long queued;
    private long sending;

    /// <summary>
    /// The most that one stream's message counts as. A revision is never split, and one slow reader of a huge revision
    /// must not stop all other watches of its user.
    /// </summary>
    public long MaxOfStream => maxBytes / 8;

    public bool MaySend => Volatile.Read(ref sending) < maxBytes;

    /// <summary>Counts events that are about to be queued. Returns false if they do not fit.</summary>
    public bool TryQueue(long bytes)
    {
        if (Interlocked.Add(ref queued, bytes) <= maxBytes)
        {
            return true;
        }

        Dequeue(bytes);
        return false;
    }

    public void Dequeue(long bytes) => Interlocked.Add(ref queued, -bytes);

    /// <summary>Counts events that were read for sending. A negative number releases those that were sent.</summary>
    public void AddSending(long bytes)
    {
        if (Interlocked.Add(ref sending, bytes) < maxBytes && Volatile.Read(ref room) is not null)
        {
            Interlocked.Exchange(ref room, null)?.SetResult();
        }
    }

    /// <summary>
    /// Waits until <see cref="MaySend"/> may be true. The caller's other streams end that wait, when they have sent
    /// their events or the server has given up on their reader.
    /// </summary>
    public async Task WaitToSendAsync(CancellationToken cancellationToken)
    {
        await line.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            TaskCompletionSource freed = new(TaskCreationOptions.RunContinuationsAsynchronously);
            Interlocked.Exchange(ref room, freed);
            if (!MaySend)
            {
                await freed.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
            }
        }
        finally
        {
            line.Release();
        }
    }
}
