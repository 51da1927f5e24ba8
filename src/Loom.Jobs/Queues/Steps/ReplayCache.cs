namespace Loom.Jobs;

/// <summary>
/// The replays of long workflows that have left this worker to wait. Without it, a job with 500 children that end one by
/// one would replay its whole journal 500 times. A kept replay reads only the new entries, also those of other workers.
/// </summary>
/// <remarks>Safe from any thread.</remarks>
internal sealed class ReplayCache
{
    /// <summary>A shorter journal is replayed in each run. That is cheap, and lets each test meet the code that cannot be replayed.</summary>
    private const int MinEntries = 32;

    /// <summary>Beyond this, the replays that were used longest ago are dropped.</summary>
    private const long MaxBytes = 64 << 20;

    private const int BytesForEachEntry = 2048;

    private readonly Lock gate = new();
    private readonly OrderedDictionary<(string Id, long Nonce, int Restarts, int Round), Replay> kept = [];
    private long bytes;

    /// <summary>Returns the replay of a job and forgets it, or null if there is none.</summary>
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

            // The newest one stays in any case: it was in memory while it ran.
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
