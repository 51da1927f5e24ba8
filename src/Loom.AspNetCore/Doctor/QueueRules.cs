using Loom.Jobs;

namespace Loom.AspNetCore.Doctor;

/// <summary>
/// Finds job queues that have dead or parked jobs, are not being worked on, or are paused, on the asked member's replica.
/// </summary>
internal static class QueueRules
{
    public static IEnumerable<Finding> Of(QueueReport queue)
    {
        if (queue.Dead > 0)
        {
            yield return Checks.JobsDead.Warning($"The queue {queue.Name} has {Words.Count(queue.Dead, "dead job")}.");
        }

        if (queue.AwaitingUndo > 0)
        {
            yield return Checks.JobsAwaitUndo.Warning(
                $"The queue {queue.Name} has {Words.Count(queue.AwaitingUndo, "job")} whose work is half done."
            );
        }

        if (queue.Parked > 0)
        {
            yield return Checks.JobsParked.Warning(
                $"The queue {queue.Name} has {Words.Count(queue.Parked, "parked job")}."
            );
        }

        if (queue.WithoutWorker > 0)
        {
            yield return Checks.JobsWithoutWorker.Warning(
                queue.KindsWithoutWorker is { } kinds
                    ? $"The queue {queue.Name} has jobs of kinds that none of its workers takes: {kinds}."
                    : $"The queue {queue.Name} has {Words.Count(queue.WithoutWorker, "open job")} and no worker."
            );
        }

        if (queue.OldestDueSeconds >= QueueReport.DueTooLong)
        {
            yield return Checks.JobsOverdue.Warning(
                $"{queue.OldestDue} of the queue {queue.Name} has been due for {Words.Time(1000 * queue.OldestDueSeconds)}. {queue.OldestDueCause}"
            );
        }

        if (queue.IsPaused)
        {
            yield return Checks.QueuePaused.Note(
                $"The queue {queue.Name} is paused, with {Words.Count(queue.Waiting, "waiting job")}."
            );
        }
    }
}
