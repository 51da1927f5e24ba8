using System.Diagnostics.Metrics;

namespace Loom.Raft.Diagnostics;

/// <summary>
/// A meter that is tagged with one member, so that its measurements can be told from those of other members in the same
/// process.
/// </summary>
/// <param name="name">The meter's name.</param>
/// <param name="member">The member's name.</param>
/// <param name="directory">The member's data directory. It is a tag too, because two members in one process may have
/// the same name.</param>
internal sealed class MemberMeter(string name, string member, string directory)
    : Meter(new MeterOptions(name) { Tags = [new(MemberTag, member), new(DirectoryTag, Path.GetFullPath(directory))] })
{
    public const string MemberTag = "loom.member";
    public const string DirectoryTag = "loom.directory";

    // The buckets are in seconds. They are those of etcd, which double from 1 ms on, and two smaller ones for faster
    // disks.
    private static readonly InstrumentAdvice<double> Buckets = new()
    {
        HistogramBucketBoundaries = [.. Enumerable.Range(0, 16).Select(doublings => 0.00025 * (1 << doublings))],
    };

    /// <summary>Creates a histogram of durations, in seconds.</summary>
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
