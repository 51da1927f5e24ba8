namespace Loom.Raft.Snapshots;

/// <summary>
/// The limits and delays of a <see cref="SnapshotReceiver"/>, in nanoseconds and bytes. Tests shorten them.
/// </summary>
internal sealed record FetchLimits
{
    /// <summary>
    /// How many connections in a row to one source may bring no data before the next source is asked.
    /// </summary>
    public int Attempts { get; init; } = 6;

    public long BackOffFirst { get; init; } = 100_000_000;

    public long BackOffMost { get; init; } = 3_000_000_000;

    /// <summary>
    /// How long the receiver waits when there is no source to ask, and after an installation has ended.
    /// </summary>
    public long Pause { get; init; } = 500_000_000;

    public long ProblemPause { get; init; } = 10_000_000_000;

    /// <summary>
    /// Returns how long to wait after this many failed installations in a row. The pause grows, because each attempt
    /// makes a member capture its state, and this machine may simply be too small.
    /// </summary>
    public long PauseAfter(int failures) => ProblemPause << Math.Min(failures - 1, 5);

    /// <summary>
    /// How long a partial download is kept after the snapshot is no longer needed. A new leader may ask for it again.
    /// </summary>
    public long KeptTime { get; init; } = 30_000_000_000;

    /// <summary>
    /// The largest chunk that is accepted. Most chunks are far smaller, but one record can be as large as the largest
    /// proposal, and is then sent as a chunk of its own.
    /// </summary>
    public int MaxChunkBytes { get; init; } = 136 * 1024 * 1024;
}
