namespace Loom.Store.Inspection;

/// <summary>What a member does now. Its counts only grow, so each reader takes its own differences.</summary>
internal sealed record ActivityReport
{
    public double UpSeconds { get; set; }

    public double CpuSeconds { get; set; }

    public long MemoryBytes { get; set; }

    public int Watches { get; set; }

    /// <summary>Why its log or its applier waits for space.</summary>
    public string? Pause { get; set; }

    /// <summary>It leads, and its autopilot is on and has nothing to do.</summary>
    public bool IsAutopilotIdle { get; set; }

    public long LocalReads { get; set; }

    public long LeaderReads { get; set; }

    public long FailedWrites { get; set; }

    /// <summary>Its writes by their duration. Each bucket is [upper bound in microseconds, count].</summary>
    public IReadOnlyList<long[]> Writes { get; set; } = [];
}
