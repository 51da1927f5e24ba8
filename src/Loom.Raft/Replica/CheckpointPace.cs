namespace Loom.Raft.Replica;

/// <summary>Decides when the next checkpoint of the state is due.</summary>
/// <remarks>
/// A restart replays the log from the last checkpoint, and that part of the log must be kept. To bound both, a
/// checkpoint is due after a number of bytes or entries, or after some time if anything was applied. If nothing was
/// applied, there is none, unless the state machine wants one to free disk space. All times are ns of the monotonic
/// clock.
/// </remarks>
internal sealed class CheckpointPace(long now, long maxEntries)
{
    /// <summary>A checkpoint is due once this many bytes of entry bodies were applied since the last one.</summary>
    public const long MaxBytes = 32L << 20;

    /// <summary>A checkpoint is due this long after the last one, if anything was applied since.</summary>
    public const long MaxAge = 10_000_000_000;

    /// <summary>The min time since the last checkpoint before one that the state machine has asked for.</summary>
    public const long MinAge = 2_000_000_000;

    /// <summary>The time without a new entry after which the member counts as idle.</summary>
    public const long Rest = 500_000_000;

    /// <summary>
    /// The bytes of entry bodies whose replay would take long enough that an idle member takes a checkpoint.
    /// </summary>
    public const long BytesAtRest = 1L << 20;

    private long begunAt = now;
    private long bytes;
    private long entries;

    /// <summary>True if entries were applied since the last checkpoint was started.</summary>
    public bool IsBehind => entries > 0;

    public void Applied(long entryCount, long bodyBytes)
    {
        entries += entryCount;
        bytes += bodyBytes;
    }

    /// <summary>
    /// Returns whether enough time has passed to start a checkpoint that the state machine has asked for.
    /// </summary>
    public bool MayBegin(long now) => now - begunAt >= MinAge;

    public bool IsDue(long now) =>
        entries >= maxEntries || bytes >= MaxBytes || (entries > 0 && now - begunAt >= MaxAge);

    /// <summary>
    /// Returns whether a checkpoint is due because a burst of writes has ended. It then delays no write, and saves a
    /// restart the replay of that burst.
    /// </summary>
    public bool IsDueAtRest(long sinceLastEntry) => bytes >= BytesAtRest && sinceLastEntry >= Rest;

    /// <summary>Notes that a checkpoint of all that is applied has been started.</summary>
    public void Begun(long now)
    {
        begunAt = now;
        entries = 0;
        bytes = 0;
    }
}
