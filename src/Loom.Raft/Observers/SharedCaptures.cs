using Loom.Raft.Snapshots;

namespace Loom.Raft.Observers;

/// <summary>
/// The captures of a source, each shared by all observers that start at about the same time (O6). Safe from any thread.
/// </summary>
/// <param name="tail">A capture takes new readers only while the entries behind it are here.</param>
/// <param name="capture">Captures the state. It refuses a third one while two are held.</param>
/// <param name="release">Gives the place of a capture back.</param>
/// <param name="now">The clock, in ns.</param>
internal sealed class SharedCaptures(
    FeedTail tail,
    Func<CancellationToken, Task<CapturedSnapshot>> capture,
    Action release,
    Func<long> now
)
{
    // A capture keeps history that compaction would free.
    private const long JoinTime = 30_000_000_000;
    private const long IdleTime = 5_000_000_000;

    private readonly Lock gate = new();
    private readonly List<SharedCapture> held = [];
    private Task? capturing;
    private bool isClosed;

    /// <summary>How many captures this source has made.</summary>
    public long Count { get; private set; }

    public bool IsEmpty
    {
        get
        {
            lock (gate)
            {
                return held.Count == 0 && capturing?.IsCompleted != false;
            }
        }
    }

    /// <summary>A capture behind the index. The caller owes a <see cref="Leave"/>.</summary>
    /// <exception cref="RaftException">The member gives no state now.</exception>
    public async Task<SharedCapture> JoinAsync(long after, CancellationToken token)
    {
        while (true)
        {
            Task next;
            lock (gate)
            {
                ObjectDisposedException.ThrowIf(isClosed, this);
                if (held.FindLast(one => one.Index > after && TakesReaders(one)) is { } found)
                {
                    found.Readers++;
                    return found;
                }

                next = capturing = capturing is { IsCompleted: false } ? capturing : Task.Run(AddAsync, token);
            }

            await next.WaitAsync(token).ConfigureAwait(false);
        }
    }

    public void Leave(SharedCapture shared)
    {
        lock (gate)
        {
            shared.Readers--;
            shared.UsedAt = now();
        }
    }

    /// <summary>Frees the captures that have no reader and will get none.</summary>
    /// <param name="closes">No capture takes a reader any more.</param>
    public void Sweep(bool closes = false)
    {
        SharedCapture[] over;
        lock (gate)
        {
            isClosed |= closes;
            over =
            [
                .. held.Where(one =>
                    one.Readers == 0 && (isClosed || !TakesReaders(one) || now() - one.UsedAt > IdleTime)
                ),
            ];
            Array.ForEach(over, one => one.Readers = -1);
        }

        foreach (SharedCapture one in over)
        {
            one.Captured.State.Dispose();
            release();
            lock (gate)
            {
                _ = held.Remove(one);
            }
        }
    }

    private bool TakesReaders(SharedCapture one) =>
        one.Readers >= 0 && tail.Continues(one.Index) && now() - one.Since < JoinTime;

    private async Task AddAsync()
    {
        Sweep();
        CapturedSnapshot captured = await capture(CancellationToken.None).ConfigureAwait(false);
        lock (gate)
        {
            held.Add(new SharedCapture(captured, now()));
            Count++;
        }
    }
}
