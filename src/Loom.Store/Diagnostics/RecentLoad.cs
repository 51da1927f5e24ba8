namespace Loom.Store.Diagnostics;

/// <summary>What one member has counted in a span of time. Members exchange it as JSON: fields are only added.</summary>
/// <param name="Seconds">The span; 0: nothing is known.</param>
/// <param name="LocalReads">Linearizable reads by a read lease.</param>
/// <param name="LeaderReads">Linearizable reads through the leader.</param>
/// <param name="Writes">New revisions, whichever member took their writes.</param>
internal readonly record struct LoadReport(double Seconds, long LocalReads, long LeaderReads, long Writes);

/// <summary>
/// The reads and writes of the last minute, for <c>loom status</c> and <c>loom doctor</c>. They ask only once, and the
/// totals since the start would hide what has changed.
/// </summary>
internal sealed class RecentLoad : IDisposable
{
    /// <summary>With the interval: the oldest one is 50 to 60 seconds old.</summary>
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
        (LoadReport then, LoadReport now) = (samples[0], totals());
        return new LoadReport(
            Math.Round(now.Seconds - then.Seconds, 3),
            now.LocalReads - then.LocalReads,
            now.LeaderReads - then.LeaderReads,
            now.Writes - then.Writes
        );
    }

    public void Dispose() => timer.Dispose();
}
