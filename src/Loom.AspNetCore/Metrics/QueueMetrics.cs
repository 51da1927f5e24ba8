using Loom.AspNetCore.Counting;
using Loom.Jobs;

namespace Loom.AspNetCore.Metrics;

/// <summary>
/// Writes the gauges of the job queues, ten series for each queue. Every member reports them, whether it has a worker
/// or not.
/// </summary>
internal static class QueueMetrics
{
    public static void Write(PrometheusText text, IReadOnlyList<QueueReport> queues)
    {
        if (queues.Count == 0)
        {
            return;
        }

        text.Begin("loom_queue_jobs", "gauge", "Jobs of a queue in one state, on this replica.");
        foreach (QueueReport queue in queues)
        {
            void Sample(string state, long jobs) =>
                text.Sample("loom_queue_jobs", jobs, ("queue", queue.Name), ("state", state));
            Sample("waiting", queue.Waiting);
            Sample("running", queue.Running);
            Sample("parked", queue.Parked);
            Sample("done", queue.Done);
            Sample("dead", queue.Dead);
            Sample("cancelled", queue.Cancelled);
        }

        Gauge(
            "loom_queue_jobs_awaiting_undo",
            "Jobs with an undo or a clean-up that is not done, or with an unfinished step.",
            queue => queue.AwaitingUndo
        );
        Gauge("loom_queue_jobs_without_worker", "Open jobs that no living worker takes; 0 during a pause.", queue =>
            queue.WithoutWorker
        );
        Gauge("loom_queue_paused", "1: no worker begins a job of the queue.", queue => queue.IsPaused ? 1 : 0);
        Gauge(
            "loom_queue_oldest_due_seconds",
            "How long the oldest due job has waited to start; 0 during a pause.",
            queue => queue.OldestDueSeconds
        );

        void Gauge(string name, string help, Func<QueueReport, double> value)
        {
            text.Begin(name, "gauge", help);
            foreach (QueueReport queue in queues)
            {
                text.Sample(name, value(queue), ("queue", queue.Name));
            }
        }
    }
}
