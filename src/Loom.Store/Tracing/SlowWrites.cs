namespace Loom.Administration;

/// <summary>The response of <see cref="ILoomDiagnostics.SlowestWritesAsync"/>.</summary>
/// <param name="Writes">The slowest first.</param>
/// <param name="Problems">A sentence for each member that did not respond. Its writes are missing.</param>
public sealed record SlowWrites(IReadOnlyList<WriteReport> Writes, IReadOnlyList<string> Problems)
{
    /// <summary>The most writes that one call returns.</summary>
    public const int MaxCount = 100;

    /// <summary>How long a member keeps a slow write: one hour.</summary>
    public static TimeSpan MaxAge { get; } = TimeSpan.FromHours(1);
}
