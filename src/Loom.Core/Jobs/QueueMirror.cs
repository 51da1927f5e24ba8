using System.Buffers.Text;

namespace Loom.Store.Jobs;

/// <summary>The live keys of a queue at one revision, without its timers. Not safe from several threads.</summary>
internal sealed class QueueMirror(JobKeys keys, IReadOnlyCollection<string>? kinds)
{
    public OpenJobs Jobs { get; } = new(kinds);

    public Dictionary<string, (JobSchedule Schedule, long ModRevision)> Schedules { get; } = [];

    public long Revision { get; set; }

    public bool IsPaused { get; private set; }

    /// <summary>When the queue's limit was last written, by a caller or by a claim; 0: it has none.</summary>
    public long LimitRevision { get; private set; }

    /// <summary>How many more jobs the queue lets begin.</summary>
    public int Free =>
        IsPaused ? 0
        : LimitRevision == 0 ? int.MaxValue
        : limit - Jobs.Claims;

    private int limit;

    /// <summary>Bytes that no queue wrote read as a limit of 1.</summary>
    public static int LimitOf(KeyValue pair) =>
        Utf8Parser.TryParse(pair.Value.Span, out int most, out _) && most > 0 ? most : 1;

    /// <summary>Returns the job's id if the key is a claim.</summary>
    public string? Set(KeyValue pair, bool exists)
    {
        if (keys.Claim.IdOf(pair.Key) is { } claimed)
        {
            Jobs.SetClaim(claimed, exists ? pair.CreateRevision.Number : 0);
            return claimed;
        }

        if (keys.Open.IdOf(pair.Key) is { } id)
        {
            OpenJob? job = exists
                ? new(id, JobRecord.Read(pair.Value), pair.CreateRevision.Number, pair.ModRevision.Number)
                : null;
            Jobs.SetJob(id, job);
        }
        else if (keys.Schedule.IdOf(pair.Key) is { } name)
        {
            Schedules.Remove(name);
            if (exists && Timetable.Read(name, pair.Value) is { } schedule)
            {
                Schedules[name] = (schedule, pair.ModRevision.Number);
            }
        }
        else if (pair.Key.Span.SequenceEqual(keys.Paused))
        {
            IsPaused = exists;
        }
        else if (pair.Key.Span.SequenceEqual(keys.Limit))
        {
            (limit, LimitRevision) = exists ? (LimitOf(pair), pair.ModRevision.Number) : (0, 0);
        }

        return null;
    }
}
