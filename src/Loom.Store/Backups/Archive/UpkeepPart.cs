using System.Diagnostics;

namespace Loom.Store.Backups;

/// <summary>
/// One part of the archive's upkeep, such as the merges. It keeps its own failure, so that no other part is skipped
/// because of it, and no success of another part hides it (rule B7).
/// </summary>
/// <param name="what">The subject of the sentence "… fails".</param>
/// <param name="report">Logs and counts a failure.</param>
internal sealed class UpkeepPart(string what, Action<string> report)
{
    private const long NotRunning = long.MaxValue;

    private volatile string? failure;
    private long overdueAt = NotRunning;

    /// <summary>Why this part fails or hangs, or null if it works.</summary>
    public string? Problem =>
        failure
        ?? (
            Stopwatch.GetTimestamp() > Volatile.Read(ref overdueAt)
                ? $"{what} hangs. Check the storage and the network."
                : null
        );

    /// <summary>The failures since the last success.</summary>
    public int Failures { get; private set; }

    /// <summary>Runs the part once. It throws only if it is cancelled.</summary>
    /// <param name="work">The work.</param>
    /// <param name="patience">The time after which it counts as hanging, unless it calls <see cref="Allow"/>.</param>
    /// <param name="token">The token that cancels the work.</param>
    public async Task RunAsync(Func<Task> work, TimeSpan patience, CancellationToken token)
    {
        Allow(patience);
        try
        {
            await work().ConfigureAwait(false);
            Clear();
        }
        catch (Exception exception) when (!token.IsCancellationRequested)
        {
            Failures++;
            failure = $"{what} fails: {exception.Message}";
            report(failure);
        }
        finally
        {
            Volatile.Write(ref overdueAt, NotRunning);
        }
    }

    /// <summary>Says that the part makes progress, and may take this long for its next step.</summary>
    public void Allow(TimeSpan patience) =>
        Volatile.Write(ref overdueAt, Stopwatch.GetTimestamp() + (long)(patience.TotalSeconds * Stopwatch.Frequency));

    /// <summary>Forgets the failures, because the work is done or no longer needed.</summary>
    public void Clear()
    {
        Failures = 0;
        failure = null;
    }
}
