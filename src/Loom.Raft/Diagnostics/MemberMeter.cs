using System.Diagnostics.Metrics;

namespace Loom.Raft.Diagnostics;

/// <summary>A meter of one member. Its tags tell it from those of other members in the process.</summary>
/// <param name="name">The meter's name.</param>
/// <param name="member">The member's name.</param>
/// <param name="directory">Its data directory. Two members in one process may have the same name.</param>
internal sealed class MemberMeter(string name, string member, string directory)
    : Meter(new MeterOptions(name) { Tags = [new(MemberTag, member), new(DirectoryTag, Path.GetFullPath(directory))] })
{
    public const string MemberTag = "loom.member";
    public const string DirectoryTag = "loom.directory";

    // Seconds: etcd's, from 1 ms doubling, with two below for disks that are faster.
    private static readonly InstrumentAdvice<double> Buckets = new()
    {
        HistogramBucketBoundaries = [.. Enumerable.Range(0, 16).Select(doublings => 0.00025 * (1 << doublings))],
    };

    /// <summary>A histogram of seconds.</summary>
    public Histogram<double> Duration(string name, string description) =>
        CreateHistogram(name, "s", description, advice: Buckets);

    public void Gauge<T>(string name, Func<T> value, string description, string? unit = null)
        where T : struct => CreateObservableGauge(name, value, unit, description);

    public void Gauges<T>(
        string name,
        Func<IEnumerable<Measurement<T>>> values,
        string description,
        string? unit = null
    )
        where T : struct => CreateObservableGauge(name, values, unit, description);
}
