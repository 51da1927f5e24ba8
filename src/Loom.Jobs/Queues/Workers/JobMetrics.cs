using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;

namespace Loom.Jobs;

/// <summary>The attempts of the workers on one store, by queue and kind. Safe from any thread.</summary>
internal sealed class JobMetrics(Meter meter)
{
    /// <summary>Pairs of a queue and a kind that get series of their own. Applications choose both names.</summary>
    public const int MostPairs = 100;

    // No queue has a slash in its name.
    private const string Other = "/other";

    // Seconds: from a job that only writes a key, to one that waits a day.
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

    /// <summary>Null: the store measures nothing.</summary>
    public static JobMetrics? Of(ILoomStore store)
    {
        if (store.Meter is not { } meter)
        {
            return null;
        }

        // Under a lock, because a second set of instruments would stay registered.
        lock (OfMeters)
        {
            return OfMeters.GetValue(meter, static own => new JobMetrics(own));
        }
    }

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

    /// <summary>To be called before the claim is disposed of.</summary>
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
        kind =
            kind is null ? ""
            : kind.Length > 200 || kind.AsSpan().Contains('\n') ? Other
            : kind;
        lock (gate)
        {
            if (!pairs.Contains((queue, kind)) && !(pairs.Count < MostPairs && pairs.Add((queue, kind))))
            {
                (queue, kind) = (Other, Other);
            }
        }

        return new TagList { { "queue", queue }, { "kind", kind } };
    }
}
