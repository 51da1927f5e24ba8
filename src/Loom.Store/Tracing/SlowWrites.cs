namespace Loom.Administration;

/// <summary>The slowest recent writes of a cluster (<see cref="ILoomDiagnostics.GetSlowestWritesAsync"/>).</summary>
internal sealed record SlowWrites
{
    /// <summary>A report for each write, the slowest first.</summary>
    public required IReadOnlyList<WriteReport> Writes { get; init; }

    /// <summary>One sentence for each member that did not respond, and whose writes are therefore missing.</summary>
    public required IReadOnlyList<string> Problems { get; init; }

    /// <summary>The maximum number of writes that one call returns.</summary>
    internal const int MaxCount = 100;

    /// <summary>How long a member keeps a slow write.</summary>
    internal static TimeSpan MaxAge { get; } = TimeSpan.FromHours(1);
}
