namespace Loom.Administration;

/// <summary>
/// How long a write spent in each stage, measured on the member where it was made. The stages add up to
/// <see cref="WriteReport.Duration"/>, and a stage that the write skipped is zero.
/// </summary>
internal sealed record WriteStages
{
    /// <summary>How long the write waited for its member to have a leader.</summary>
    public required TimeSpan Election { get; init; }

    /// <summary>
    /// The wait until the member sent the write to the leader, or appended it to the log as the leader.
    /// </summary>
    public required TimeSpan Queue { get; init; }

    /// <summary>The time that the write took to the leader and back, until it was in the member's own log.</summary>
    public required TimeSpan Forward { get; init; }

    /// <summary>
    /// The wait until the member knew that a quorum had the write on disk. <see cref="WriteReport.Members"/> shows the
    /// disks and links behind this stage.
    /// </summary>
    public required TimeSpan Commit { get; init; }

    /// <summary>
    /// How much longer the write waited for its member's own disk, if that was slower than the quorum.
    /// </summary>
    public required TimeSpan Flush { get; init; }

    /// <summary>The time until the member had applied the write to its data.</summary>
    public required TimeSpan Apply { get; init; }
}
