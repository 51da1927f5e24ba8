namespace Loom.Jobs;

/// <summary>
/// A parsed copy of the keys in <see cref="JobKeys.Live"/> at one revision, without the timers. It is not thread-safe:
/// <see cref="QueueView"/> guards it.
/// </summary>
internal sealed class QueueMirror(JobKeys keys, Func<StoredJob, bool> isForWorker)
{
    public long Revision { get; set; }

    /// <summary>How many of the queue's keys this copy in a worker's memory has.</summary>
    public int Count { get; set; }

    public OpenJobs Jobs { get; } = new(isForWorker);

    public QueueControl Control { get; private set; } = new();

    public Dictionary<string, (JobSchedule Schedule, long ModRevision)> Schedules { get; } = [];

    /// <summary>The ids of the workers that are alive, because their keys exist.</summary>
    public HashSet<long> Workers { get; } = [];

    /// <summary>
    /// The ids of the jobs that workers must check now, because they have a key in <see cref="JobKeys.Wake"/>.
    /// </summary>
    public HashSet<string> Woken { get; } = [];

    /// <summary>
    /// Applies the put or the delete of one key to this copy of the queue. Returns the id of the job that the key is
    /// about, or null if it is about no job.
    /// </summary>
    public string? Set(KeyValue pair, bool exists)
    {
        if (keys.LiveFolderOf(pair.Key) is { } folder && folder.IdOf(pair.Key) is { } id)
        {
            // When a job moves, its put in the new folder comes first. The delete in the old folder must then not
            // remove it.
            if (exists || Jobs.Find(id)?.Folder == folder)
            {
                Jobs.Set(id, exists ? StoredJob.Of(keys, folder, id, pair) : null);
            }

            return id;
        }

        if (keys.Wake.IdOf(pair.Key)?.Split('\t') is [var woken, _])
        {
            if (exists)
            {
                Woken.Add(woken);
            }
            else
            {
                Woken.Remove(woken);
            }

            return woken;
        }

        if (keys.Order.IdOf(pair.Key) is { } order)
        {
            Jobs.Limits.SetLater(order, exists);
        }
        else if (JobKeys.WorkerOf(keys.Worker.IdOf(pair.Key)) is { } worker)
        {
            if (exists)
            {
                Workers.Add(worker);
            }
            else
            {
                Workers.Remove(worker);
            }
        }
        else if (keys.Schedule.IdOf(pair.Key) is { } name)
        {
            Schedules.Remove(name);
            if (exists && Timetable.Read(name, pair.Value) is { } schedule)
            {
                Schedules[name] = (schedule, pair.ModRevision.Number);
            }
        }
        else
        {
            Control = Control.With(keys.Control.IdOf(pair.Key), exists ? pair : null);
        }

        return null;
    }
}
