namespace Loom.Store.Inspection;

/// <summary>
/// The current activity of a member. Its counters only grow, so each reader computes rates from its own differences.
/// </summary>
internal sealed record ActivityReport
{
    public double UpSeconds { get; set; }

    public double CpuSeconds { get; set; }

    public long MemoryBytes { get; set; }

    public int Watches { get; set; }

    /// <summary>Whether this member leads, and its autopilot is turned on and has nothing to do.</summary>
    public bool IsAutopilotIdle { get; set; }

    public long LocalReads { get; set; }

    public long LeaderReads { get; set; }

    public long FailedWrites { get; set; }

    /// <summary>
    /// A histogram of the durations of the member's writes. Each bucket is [upper bound in microseconds, count].
    /// </summary>
    public IReadOnlyList<long[]> Writes { get; set; } = [];
}
