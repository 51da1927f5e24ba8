using System.Text.Json.Nodes;
using Loom.Store;
using Loom.Store.Jobs;

namespace Loom.AspNetCore.Dashboard;

/// <summary>One page of the jobs of a queue, read from this replica. The last key that was read leads to the next page.</summary>
internal static class DashboardJobList
{
    private const int Rows = 100;
    private const int KeysInRead = 500;

    // A search that has read so many keys returns what it has found.
    private const int MostKeys = 20_000;

    /// <summary>The jobs of <c>queue</c> in <c>state</c>, behind the key <c>after</c>, and of <c>kind</c> if that is given.</summary>
    public static JsonObject Read(DashboardCall call)
    {
        JobKeys keys = DashboardJobs.Queue(call, QueueSurvey.Local(call.Store)).Keys;
        (JobKeys.Family[] families, Func<StoredJob, bool> isWanted) = Search(call, keys);
        string kind = call.Text("kind");
        List<JsonNode> rows = [];
        (string? last, string? next, int read) = (null, null, 0);
        foreach ((JobKeys.Family family, KeyValue pair) in Pairs(call, families))
        {
            StoredJob? job = JobOf(call.Store, keys, family, pair);
            bool isFound = job is not null && isWanted(job) && (kind.Length == 0 || job.Record.Kind == kind);
            if (read++ == MostKeys || (isFound && rows.Count == Rows))
            {
                next = last;
                break;
            }

            last = DashboardCall.Base64(pair.Key);
            if (isFound)
            {
                JsonObject row = DashboardJobs.Row(job!.ToInfo(keys.Queue));
                row["waitsFor"] = WaitsFor(job, call.Store.Time.GetUtcNow());
                rows.Add(row);
            }
        }

        return new JsonObject { ["rows"] = DashboardCall.List(rows), ["next"] = next };
    }

    /// <summary>
    /// Claims and marks come first, so one dead job is found among a million that are done. The second family adds what
    /// has no mark, such as graphs that run.
    /// </summary>
    private static (JobKeys.Family[], Func<StoredJob, bool>) Search(DashboardCall call, JobKeys keys)
    {
        DateTimeOffset now = call.Store.Time.GetUtcNow();
        return call.Text("state") switch
        {
            "running" => ([keys.Claim, keys.Parked], job => job.State == JobState.Running),
            "waiting" => ([keys.Open, keys.Parked], job => job.State == JobState.Waiting),
            "scheduled" => ([keys.Open, keys.Parked], job => WaitsFor(job, now) == "time"),
            "retrying" => ([keys.Open, keys.Parked], job => WaitsFor(job, now) == "retry"),
            "dead" => ([keys.Dead, keys.Ended], job => job.State == JobState.Dead),
            "cancelled" => ([keys.Cancelled, keys.Ended], job => job.State == JobState.Cancelled),
            "done" => ([keys.Ended], job => job.State == JobState.Done),
            _ => throw DashboardRefusal.Wrong(
                "The state must be running, waiting, scheduled, retrying, dead, cancelled or done."
            ),
        };
    }

    /// <summary>Null: the job does not wait.</summary>
    private static string? WaitsFor(StoredJob job, DateTimeOffset now) =>
        job.State != JobState.Waiting ? null
        : job.Record.Attempts > 0 ? "retry"
        : job.Record.DueAt > now ? "time"
        : job is { IsParked: true, Record.IsStep: true } ? "steps"
        : "worker";

    /// <summary>Null: the job is gone, or this search finds it by its mark.</summary>
    private static StoredJob? JobOf(ILoomReplica store, JobKeys keys, JobKeys.Family family, KeyValue pair)
    {
        if (family.IdOf(pair.Key) is not { } id)
        {
            return null;
        }

        if (family == keys.Ended)
        {
            StoredJob job = StoredJob.Ended(id, pair);
            JobKeys.Family marks = job.State == JobState.Dead ? keys.Dead : keys.Cancelled;
            return job.State != JobState.Done && store.Get(marks[id]) is not null ? null : job;
        }

        if (family == keys.Claim)
        {
            return store.Get(keys.Open[id]) is { } open ? StoredJob.Open(id, open, isClaimed: true) : null;
        }

        return family == keys.Open ? StoredJob.Open(id, pair, store.Get(keys.Claim[id]) is not null)
            : family == keys.Parked ? StoredJob.Parked(id, pair)
            : store.Get(keys.Ended[id]) is { } ended ? StoredJob.Ended(id, ended)
            : null;
    }

    private static IEnumerable<(JobKeys.Family, KeyValue)> Pairs(DashboardCall call, JobKeys.Family[] families)
    {
        byte[] after = call.Bytes("after");
        int first = after.Length == 0 ? 0 : Array.FindIndex(families, family => family.Has(after));
        if (first < 0)
        {
            throw DashboardRefusal.Wrong("This page belongs to another list. Begin with the first page.");
        }

        foreach (JobKeys.Family family in families[first..])
        {
            KeyRange rest = family.Has(after) ? family.All with { Start = JobReads.After(after) } : family.All;
            for (bool more = true; more; )
            {
                call.Token.ThrowIfCancellationRequested();
                RangeResult page = call.Store.Range(new(rest) { Limit = KeysInRead });
                foreach (KeyValue pair in page.Pairs)
                {
                    yield return (family, pair);
                }

                more = page.More;
                rest = more ? rest with { Start = JobReads.After(page.Pairs[^1].Key) } : rest;
            }
        }
    }
}
