using System.Diagnostics;
using Loom.Store.Diagnostics;

namespace Loom.Store.Jobs;

/// <summary>Measures one attempt. What the claim does not know, it reads from this replica, which has applied the worker's writes.</summary>
internal sealed class AttemptMeasurement(JobMetrics metrics, JobClaim job)
{
    private readonly HeldJob held = job.Held;
    private readonly long began = Stopwatch.GetTimestamp();
    private TimeSpan ran;

    /// <summary>Null: no listener wants the metrics.</summary>
    public static async ValueTask<AttemptMeasurement?> BeginAsync(JobClaim job)
    {
        // A decorator of the store passes this property on.
        if (job.Held.Store.Maintenance is not LoomMaintenance { JobMetrics: { IsEnabled: true } metrics })
        {
            return null;
        }

        AttemptMeasurement measurement = new(metrics, job);
        await measurement.MeasureWaitAsync().ConfigureAwait(false);
        return measurement;
    }

    public void HandlerEnded() => ran = Stopwatch.GetElapsedTime(began);

    /// <summary>To be called before the claim is disposed of.</summary>
    public async ValueTask EndAsync()
    {
        string outcome =
            held.HasEnded ? await FindOutcomeAsync().ConfigureAwait(false)
            : held.Lost.IsCancellationRequested ? "lost"
            : "given_back";
        metrics.Ended(held.Keys.Queue, held.Record.Kind, outcome, ran);
    }

    /// <summary>The claim has cleared the due time. A step without a delay, and a job that was taken over or retried, have none.</summary>
    private async ValueTask MeasureWaitAsync()
    {
        Revision before = new(job.Token.Revision.Number - 1);
        if (
            await ReadOpenAsync(before).ConfigureAwait(false) is { } record
            && (record.DueAt ?? (record is { IsStep: false, Worker: null } ? record.CreatedAt : null)) is { } due
        )
        {
            metrics.Began(held.Keys.Queue, record.Kind, held.Store.Time.GetUtcNow() - due);
        }
    }

    /// <summary>The handler or the retry policy has decided. Each way to end a claim leaves its own record.</summary>
    private async ValueTask<string> FindOutcomeAsync()
    {
        JobRecord? record;
        try
        {
            JobReads reads = new(QueueSurvey.Local(held.Store), held.Keys);
            record = (await reads.JobAsync(held.Id, [], CancellationToken.None).ConfigureAwait(false)).Job?.Record;
        }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException)
        {
            return "lost";
        }

        if (record is null || record.Claim == job.Token.Revision.Number)
        {
            return "done";
        }

        // A postponed attempt does not count. The next attempt may have begun or ended already.
        int counted = record.Attempts - (record.State is JobState.Running or JobState.Done ? 1 : 0);
        return counted < held.Record.Attempts ? "postponed"
            : record.State == JobState.Dead && counted == held.Record.Attempts ? "dead"
            : "failed";
    }

    private async ValueTask<JobRecord?> ReadOpenAsync(Revision revision)
    {
        try
        {
            RangeQuery query = new(KeyRange.Single(held.Keys.Open[held.Id])) { Revision = revision };
            RangeResult read = await held.Store.RangeAsync(query, ReadConsistency.Local).ConfigureAwait(false);
            return read.Pairs is [KeyValue pair] ? JobRecord.Read(pair.Value) : null;
        }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException)
        {
            // The revision was compacted, or the member stops. A metric must not fail a job.
            return null;
        }
    }
}
