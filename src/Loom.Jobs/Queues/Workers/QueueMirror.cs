using Loom.Store.Model;

namespace Loom.Jobs;

/// <summary>The live keys of a queue at one revision, without its timers. Not safe from several threads.</summary>
internal sealed class QueueMirror(JobKeys keys, StoreHistory history, Func<StoredJob, bool> isForWorker)
{
    public StoreHistory History => history;

    public long Revision { get; set; }

    /// <summary>How many keys it mirrors.</summary>
    public int Count { get; set; }

    public OpenJobs Jobs { get; } = new(isForWorker);

    public QueueControl Control { get; private set; } = new();

    public Dictionary<string, (JobSchedule Schedule, long ModRevision)> Schedules { get; } = [];

    /// <summary>The ids of the workers whose leases live.</summary>
    public HashSet<long> Workers { get; } = [];

    /// <summary>The ids of the jobs that have a key in <see cref="JobKeys.Wake"/>.</summary>
    public HashSet<string> Woken { get; } = [];

    /// <summary>Returns the id of the job that this change is about, if there is one.</summary>
    public string? Set(KeyValue pair, bool exists)
    {
        if ((keys.Ready.Has(pair.Key) ? keys.Ready : keys.Running) is var folder && folder.IdOf(pair.Key) is { } id)
        {
            // The job may be in the other folder already.
            if (exists || Jobs.Find(id)?.Folder == folder)
            {
                Jobs.Set(id, exists ? StoredJob.Of(keys, folder, id, pair) : null);
            }

            return id;
        }

        if (keys.Wake.IdOf(pair.Key)?.Split('\t') is [var woken, _])
        {
            _ = exists ? Woken.Add(woken) : Woken.Remove(woken);
            return woken;
        }

        if (keys.Order.IdOf(pair.Key) is { } order)
        {
            Jobs.Limits.SetParked(order, exists);
        }
        else if (JobKeys.WorkerOf(keys.Worker.IdOf(pair.Key)) is { } worker)
        {
            _ = exists ? Workers.Add(worker) : Workers.Remove(worker);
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
