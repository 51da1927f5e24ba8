using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;

namespace Loom.Jobs;

/// <summary>
/// Records the number, the duration and the waiting time of the attempts of all workers on one store, by queue and
/// kind. It is thread-safe.
/// </summary>
internal sealed class JobMetrics(Meter meter)
{
    /// <summary>
    /// How many pairs of a queue and a kind get their own time series. Applications choose both names, so their number
    /// needs a bound.
    /// </summary>
    public const int MaxPairs = 100;

    // The tag for all further pairs. It cannot collide with a queue, because no queue has a slash in its name.
    private const string Other = "/other";

    // The bounds are in seconds, and range from a job that only writes a key to one that waits for a day.
    private static readonly InstrumentAdvice<double> Buckets = new()
    {
        HistogramBucketBoundaries = [0.005, 0.025, 0.1, 0.5, 1, 5, 15, 60, 300, 900, 3600, 21_600, 86_400],
    };

    private static readonly ConditionalWeakTable<Meter, JobMetrics> OfMeters = [];

    private readonly HashSet<(string Queue, string Kind)> pairs = [];
    private readonly Lock gate = new();

    private readonly Counter<long> attempts = meter.CreateCounter<long>(
        "loom.job.attempts",
        description: "Attempts that have ended in the workers of this member."
    );

    private readonly Histogram<double> duration = meter.CreateHistogram(
        "loom.job.duration",
        "s",
        "Time that the handler of a job ran.",
        advice: Buckets
    );

    private readonly Histogram<double> wait = meter.CreateHistogram(
        "loom.job.wait",
        "s",
        "Time from when a job was due until a worker began it.",
        advice: Buckets
    );

    public bool IsEnabled => attempts.Enabled || duration.Enabled || wait.Enabled;

    /// <summary>Returns the one instance for a store's meter, or null if the store has no meter.</summary>
    public static JobMetrics? Of(ILoomStore store)
    {
        if (store.Meter is not { } meter)
        {
            return null;
        }

        // Without the lock, two threads could each create the instruments, and the second set would stay registered.
        lock (OfMeters)
        {
            return OfMeters.GetValue(meter, static own => new JobMetrics(own));
        }
    }

    /// <summary>Records how long a job has waited for a worker since it was due.</summary>
    public void Began(HeldJob held)
    {
        if (held.Waited.DueSince is { } due)
        {
            wait.Record(
                Math.Max(0, (held.Store.Time.GetUtcNow() - due).TotalSeconds),
                TagsOf(held.Keys.Queue, held.Record.Kind)
            );
        }
    }

    /// <summary>
    /// Records the duration and the outcome of a job's attempt in the metrics. Call it before <paramref name="held"/>
    /// is disposed of.
    /// </summary>
    public void Ended(HeldJob held, TimeSpan ran)
    {
        string outcome = held.Outcome ?? (held.IsLost || held.IsStopped ? "lost" : "given_back");
        TagList tags = TagsOf(held.Keys.Queue, held.Record.Kind);
        duration.Record(ran.TotalSeconds, tags);
        tags.Add("outcome", outcome);
        attempts.Add(1, tags);
    }

    private TagList TagsOf(string queue, string? kind)
    {
        // A record that another program wrote may have any text as its kind.
        kind ??= "";
        if (kind.Length > 200 || kind.AsSpan().Contains('\n'))
        {
            kind = Other;
        }

        lock (gate)
        {
            if (pairs.Count < MaxPairs)
            {
                pairs.Add((queue, kind));
            }
            else if (!pairs.Contains((queue, kind)))
            {
                queue = Other;
                kind = Other;
            }
        }

        return new TagList { { "queue", queue }, { "kind", kind } };
    }
}
