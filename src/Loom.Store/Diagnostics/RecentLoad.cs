namespace Loom.Store.Diagnostics;

/// <summary>
/// The reads and writes that one member has counted in a span of time. Members exchange it as JSON, so fields may only
/// be added.
/// </summary>
/// <param name="Seconds">The length of the span, or 0 if nothing is known.</param>
/// <param name="LocalReads">The linearizable reads that a read lease has served.</param>
/// <param name="LeaderReads">The linearizable reads that went through the leader.</param>
/// <param name="Writes">The number of new revisions, whichever member received their writes.</param>
internal readonly record struct LoadReport(double Seconds, long LocalReads, long LeaderReads, long Writes);

/// <summary>
/// Tracks the reads and writes of the last minute, for <c>loom status</c> and <c>loom doctor</c>. These commands ask
/// only once, so they cannot compute a rate themselves, and the totals since the start would hide recent changes.
/// </summary>
internal sealed class RecentLoad : IDisposable
{
    /// <summary>
    /// The number of past readings of the read and write totals that are kept. With one every ten seconds, the oldest
    /// is 50 to 60 seconds old.
    /// </summary>
    private const int Samples = 6;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly Func<LoadReport> totals;
    private readonly ITimer timer;
    private volatile LoadReport[] samples;

    public RecentLoad(ReadCounter reads, Func<long> revision, TimeProvider time)
    {
        long began = time.GetTimestamp();
        totals = () =>
            new LoadReport(
                time.GetElapsedTime(began).TotalSeconds,
                reads.Local,
                reads.Total(ReadPath.Leader),
                revision()
            );
        samples = [totals()];
        timer = time.CreateTimer(_ => samples = [.. samples.TakeLast(Samples - 1), totals()], null, Interval, Interval);
    }

    public LoadReport Report()
    {
        LoadReport then = samples[0];
        LoadReport now = totals();
        return new LoadReport(
            Math.Round(now.Seconds - then.Seconds, 3),
            now.LocalReads - then.LocalReads,
            now.LeaderReads - then.LeaderReads,
            now.Writes - then.Writes
        );
    }

    public void Dispose() => timer.Dispose();
}
