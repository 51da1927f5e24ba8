using System.Diagnostics;

namespace Loom.Store.Jobs;

/// <summary>Measures one attempt.</summary>
internal sealed class AttemptMeasurement(JobMetrics metrics, HeldJob held)
{
    private readonly long began = Stopwatch.GetTimestamp();
    private TimeSpan ran;

    /// <summary>Null: no listener wants the metrics.</summary>
    public static AttemptMeasurement? Begin(HeldJob held)
    {
        if (JobMetrics.Of(held.Store) is not { IsEnabled: true } metrics)
        {
            return null;
        }

        if (held.DueAt is { } due)
        {
            metrics.Began(held.Keys.Queue, held.Record.Kind, held.Store.Time.GetUtcNow() - due);
        }

        return new AttemptMeasurement(metrics, held);
    }

    public void HandlerEnded() => ran = Stopwatch.GetElapsedTime(began);

    /// <summary>To be called before the claim is disposed of.</summary>
    public void End()
    {
        string outcome = held.Outcome ?? (held.IsLost || held.IsStopped ? "lost" : "given_back");
        metrics.Ended(held.Keys.Queue, held.Record.Kind, outcome, ran);
    }
}
