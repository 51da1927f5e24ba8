namespace Loom.Jobs;

/// <summary>
/// Keeps the replays of long workflows while their jobs are suspended, so that this worker can continue them without
/// starting from the top. It is thread-safe.
/// </summary>
/// <remarks>
/// Without it, a job whose 500 children end one by one would replay its whole journal 500 times. A cached replay reads
/// only the new entries, including those that other workers have written meanwhile.
/// </remarks>
internal sealed class ReplayCache
{
    /// <summary>
    /// A suspended workflow with fewer journal entries than this is not kept in memory, and is replayed whenever its
    /// job continues. That is cheap, and lets ordinary tests find code that goes wrong in a replay.
    /// </summary>
    private const int MinEntries = 32;

    /// <summary>When the cached replays take more memory than this, the least recently used ones are dropped.</summary>
    private const long MaxBytes = 64 << 20;

    private const int BytesForEachEntry = 2048;

    private readonly Lock gate = new();
    private readonly OrderedDictionary<(string Id, long Nonce, int Restarts, int Round), Replay> kept = [];
    private long bytes;

    /// <summary>Removes the replay of a job from the cache and returns it, or returns null if there is none.</summary>
    public Replay? Take(HeldJob job)
    {
        lock (gate)
        {
            if (kept.Remove(KeyOf(job), out Replay? replay))
            {
                bytes -= SizeOf(replay);
            }

            return replay;
        }
    }

    public void Keep(HeldJob job, Replay replay)
    {
        lock (gate)
        {
            if (replay.Entries.Count >= MinEntries && kept.TryAdd(KeyOf(job), replay))
            {
                bytes += SizeOf(replay);
            }

            // The newest replay stays whatever its size, because it was already in memory while it ran.
            while (bytes > MaxBytes && kept.Count > 1)
            {
                bytes -= SizeOf(kept.GetAt(0).Value);
                kept.RemoveAt(0);
            }
        }
    }

    private static (string, long, int, int) KeyOf(HeldJob job) =>
        (job.Id, job.Record.Nonce, job.Record.Restarts, job.Record.Round);

    private static long SizeOf(Replay replay) =>
        replay.Entries.Bytes + ((long)replay.Entries.Count * BytesForEachEntry);
}
